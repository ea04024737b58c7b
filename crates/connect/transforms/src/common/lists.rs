//! Lists in settings. Unlike `Settings::list`, Java keeps empty entries, and most transforms refuse them.

use std::sync::Arc;

use klamm_connect_api::settings::Rule;
use klamm_java::java_trim;

/// A list without empty entries.
pub const NAMES: Rule = Rule::Custom(empty_entry);
/// A list with at least one entry, and without empty ones.
pub const SOME_NAMES: Rule =
    Rule::Custom(|list| if list.is_empty() { Some("Empty list".to_owned()) } else { empty_entry(list) });

fn empty_entry(list: &str) -> Option<String> {
    entries(list).contains(&"").then(|| "The list must not have empty entries".to_owned())
}

/// The entries of a list, without spaces around them.
pub fn entries(list: &str) -> Vec<&str> {
    if list.is_empty() { Vec::new() } else { list.split(',').map(java_trim).collect() }
}

/// The entries of a list, without repetitions.
pub fn distinct(list: &str) -> Vec<Arc<str>> {
    let all = entries(list);
    let firsts = all.iter().enumerate().filter(|(at, entry)| !all[..*at].contains(entry));
    firsts.map(|(_, entry)| Arc::from(*entry)).collect()
}

/// Java's `String.split`, which drops empty parts at the end.
pub fn split(text: &str, separator: char) -> Vec<&str> {
    let mut parts: Vec<&str> = text.split(separator).collect();
    while !text.is_empty() && parts.last() == Some(&"") {
        parts.pop();
    }
    parts
}
