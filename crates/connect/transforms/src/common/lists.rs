//! Lists in settings. Unlike `Settings::list`, Java keeps empty entries, and most transforms refuse them.

use std::sync::Arc;

use klamm_connect_api::settings::Rule;
use klamm_java::java_trim;

/// A list without empty entries.
pub const NAMES: Rule = Rule::Custom(empty_entry);
/// A list with at least one entry, and without empty ones.
pub const SOME_NAMES: Rule = Rule::Custom(empty_list_or_entry);

fn empty_list_or_entry(list: &str) -> Option<String> {
    if list.is_empty() { Some("Empty list".to_owned()) } else { empty_entry(list) }
}

/// Returns the reason why the list is refused, if it has an empty entry.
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
    let mut kept = Vec::new();
    for (index, &entry) in all.iter().enumerate() {
        let is_repeated = all[..index].contains(&entry);
        if !is_repeated {
            kept.push(Arc::from(entry));
        }
    }
    kept
}

/// Splits like Java's `String.split`: empty parts at the end are dropped, but an empty text is one empty
/// part.
pub fn split(text: &str, separator: char) -> Vec<&str> {
    let mut parts: Vec<&str> = text.split(separator).collect();
    while !text.is_empty() && parts.last() == Some(&"") {
        parts.pop();
    }
    parts
}
