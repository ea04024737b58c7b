//! The variables of the environment. Callers read them, and pass them to the functions that interpret them.

use std::collections::BTreeMap;
use std::ffi::OsString;

/// The variables of a process without those that are not UTF-8.
pub fn text_variables(all: impl Iterator<Item = (OsString, OsString)>) -> BTreeMap<String, String> {
    all.filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?))).collect()
}
