//! Compares the names of metrics with a list.
//!
//! An entry with a type, such as `kafka_brokers gauge`, must be served. Some metrics appear only with a fault or with
//! another system, such as a database. Their entries have no type, and it is enough that the source has their name.

use std::time::{Duration, Instant};

use crate::{Entries, List};

/// Maximum time until all listed metrics are served.
const PATIENCE: Duration = Duration::from_secs(60);
const PAUSE: Duration = Duration::from_millis(100);

/// Calls `scrape` until its texts in Prometheus's format have had all metrics that are listed with a type, and then
/// compares. `in_source` has the strings of the source that look like names. `is_optional` accepts the entries that
/// this platform lacks.
#[track_caller]
pub fn check(
    list: &str,
    in_source: &Entries,
    is_optional: fn(&str) -> bool,
    mut scrape: impl FnMut() -> String,
) {
    let list = List::read(list);
    let awaited: Entries =
        list.entries.iter().filter(|it| it.contains(' ') && !is_optional(it)).cloned().collect();
    let end = Instant::now() + PATIENCE;
    let mut offered = served(&scrape());
    while !awaited.is_subset(&offered) && Instant::now() < end {
        std::thread::sleep(PAUSE);
        offered.extend(served(&scrape()));
    }
    // A metric that is listed without a type may be served by chance.
    offered.retain(|entry| list.entries.contains(entry) || !is_listed_without_type(entry, &list));
    let with_type: Entries = offered.union(&list.entries).filter(|it| it.contains(' ')).cloned().collect();
    let not_served = in_source.iter().filter(|name| is_name(name) && !begins_any(name, &with_type));
    offered.extend(not_served.cloned());
    list.check_or(&offered, |entry| in_source.contains(entry) || is_optional(entry));
}

/// The name and the type of each metric in a text.
fn served(text: &str) -> Entries {
    text.lines().filter_map(|line| line.strip_prefix("# TYPE ")).map(str::to_owned).collect()
}

/// The source of the broker names a counter without its suffix.
fn is_listed_without_type(entry: &str, list: &List) -> bool {
    let name = entry.split(' ').next().unwrap_or_default();
    list.entries.contains(name) || list.entries.contains(name.trim_end_matches("_total"))
}

fn is_name(text: &str) -> bool {
    !text.ends_with('_') && text.chars().all(|each| each.is_ascii_alphanumeric() || each == '_')
}

/// Whether a string is the name in one of the entries, or a prefix from which the source builds it.
fn begins_any(text: &str, entries: &Entries) -> bool {
    entries.iter().filter_map(|entry| entry.strip_prefix(text)).any(|rest| rest.starts_with([' ', '_']))
}
