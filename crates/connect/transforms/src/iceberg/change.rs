//! The field that describes the change of a row, and the parts of the events from which it is made.

use std::sync::Arc;

use klamm_connect_api::{Failure, Value};

use crate::common::maps::HashedMap;

pub const CHANGE: &str = "_cdc";
/// Its fields.
pub const OPERATION: &str = "op";
pub const TIME: &str = "ts";
pub const SOURCE: &str = "source";
/// The values of [`OPERATION`].
pub const INSERT: &str = "I";
pub const UPDATE: &str = "U";
pub const DELETE: &str = "D";

/// # Errors
/// A bad record, if the member is missing or not a text.
pub fn text_of<'a>(part: &'a Value, name: &str) -> Result<&'a str, Failure> {
    let text = part.get(name).and_then(Value::as_str);
    text.ok_or_else(|| {
        Failure::bad_record(format!("the value is not a change event: it has no text in {name}"))
    })
}

/// A row without a schema, with these members in its entry [`CHANGE`].
pub fn map_with_change(row: Vec<(Value, Value)>, members: Vec<(&str, Value)>) -> Value {
    let change = HashedMap::of(members.into_iter().map(|(name, value)| (Arc::from(name), value)));
    let mut map = HashedMap::copy_of(row);
    *map.entry(&CHANGE.into()) = change.into_value();
    map.into_value()
}
