//! The entries of settings that are only partly supported. Their support may grow, but not shrink.

use crate::Entries;

/// Follows the name of a setting that is accepted, but changes nothing.
pub const NO_EFFECT: &str = " (no effect)";
/// Follows the name of a setting of which only the default is accepted.
pub const REFUSED: &str = " (refused)";

/// Whether the setting of an entry with one of these suffixes, or of an entry `name=value`, is now supported completely.
pub fn works_now(offered: &Entries, entry: &str) -> bool {
    let without_value = entry.split_once('=').map(|(name, _)| name);
    let name = without_value.or(entry.strip_suffix(NO_EFFECT)).or(entry.strip_suffix(REFUSED));
    name.is_some_and(|name| offered.contains(name))
}
