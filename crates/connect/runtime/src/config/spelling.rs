//! Finds the setting or the class that a misspelt name means.

use klamm_connect_api::settings::{Kind, Support};
use klamm_connect_api::{Properties, Setting};

use super::worker_table::OFFSET_TOPIC;

/// The setting that the unknown property `name` was most likely meant to be.
///
/// Java accepts any name, so this must be nearly certain: the names differ in one letter at most, besides case and separators
/// (two letters would turn `min` into `max`), and the setting has an effect and is not set.
pub fn meant_setting(table: &[Setting], properties: &Properties, name: &str) -> Option<String> {
    // Files of connectors often repeat this setting of the worker, and `offsets.storage.topic` has another meaning.
    if name == OFFSET_TOPIC.name {
        return None;
    }
    let is_candidate = |row: &&Setting| {
        !row.is_internal && matches!(row.support, Support::Full | Support::Only(_)) && !is_vague(table, row)
    };
    let corrected = |row: &Setting, edits| {
        let end = match row.kind {
            Kind::Prefix => name.match_indices('.').nth(row.name.matches('.').count().checked_sub(1)?)?.0 + 1,
            _ => name.len(),
        };
        let meant = format!("{}{}", row.name, &name[end..]);
        let is_close = is_within(&plain(&name[..end]), &plain(row.name), edits);
        (is_close && !properties.contains_key(&meant)).then_some(meant)
    };
    (0..=1).find_map(|edits| table.iter().filter(is_candidate).find_map(|row| corrected(row, edits)))
}

/// A prefix of one word is close to other real ones, as `ssl.` is to `sasl.`. That of a list of aliases, such as `transforms.`,
/// is not.
fn is_vague(table: &[Setting], row: &Setting) -> bool {
    let word = row.name.trim_end_matches('.');
    row.kind == Kind::Prefix && !word.contains('.') && table.iter().all(|other| other.name != word)
}

/// The class whose name without the package is closest to that of `name`. Each four letters allow one edit, up to three.
pub fn meant_class<'a>(classes: &'a [String], name: &str) -> Option<&'a str> {
    let name = name.trim();
    let written = short(name);
    let is_close = |class: &str, edits| {
        let outer = class.split('$').next().unwrap_or_default();
        [class, outer].into_iter().any(|known| is_within(&written, &short(known), edits))
    };
    let shared = |class: &&String| class.bytes().zip(name.bytes()).take_while(|(a, b)| a == b).count();
    let closest = |edits| classes.iter().rev().filter(|class| is_close(class, edits)).max_by_key(shared);
    (0..=(written.len() / 4).min(3)).find_map(closest).map(String::as_str)
}

/// Without the package, and without the suffix that all classes of a kind have, even if that is misspelt.
fn short(class: &str) -> Vec<u8> {
    let mut name = plain(class.rsplit('.').next().unwrap_or_default());
    let is_suffix =
        |rest: &[u8]| [b"connector", b"converter"].iter().any(|suffix| is_within(rest, *suffix, 1));
    let starts = [9, 8, 10].into_iter().filter_map(|length| name.len().checked_sub(length));
    let end = starts.into_iter().find(|start| name[*start] == b'c' && is_suffix(&name[*start..]));
    name.truncate(end.unwrap_or(name.len()));
    name
}

fn plain(name: &str) -> Vec<u8> {
    name.to_ascii_lowercase().replace(['_', '-'], ".").into_bytes()
}

/// An edit changes, inserts or deletes a letter, or swaps it with the next one.
fn is_within(one: &[u8], other: &[u8], edits: usize) -> bool {
    let shared = one.iter().zip(other).take_while(|(a, b)| a == b).count();
    let one = &one[shared..];
    let other = &other[shared..];
    if edits == 0 || one.is_empty() || other.is_empty() {
        return one.len().max(other.len()) <= edits;
    }
    let is_swapped = one.get(1) == other.first() && other.get(1) == one.first();
    let mut steps = [(1, 1), (0, 1), (1, 0)].into_iter().chain(is_swapped.then_some((2, 2)));
    steps.any(|(a, b)| is_within(&one[a..], &other[b..], edits - 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_setting_is_suggested_only_if_it_is_very_close_has_an_effect_and_is_not_set() {
        let table = [
            Setting::string("file"),
            Setting::int("batch.size.max"),
            Setting::string("topic"),
            Setting::int("cache.size").no_effect("it is fixed"),
            Setting::prefix("consumer.override."),
            Setting::prefix("ssl."),
            Setting::list("transforms"),
            Setting::prefix("transforms."),
            Setting::string("offsets.storage.topic"),
        ];
        let set = Properties::from([("topic".to_owned(), "t".to_owned())]);
        for (name, meant) in [
            ("fiel", Some("file")),
            ("files", Some("file")),
            ("fil", Some("file")),
            ("filé", None),
            ("BATCH_SIZE-MAX", Some("batch.size.max")),
            ("batch.size.min", None),
            ("topics", None),
            ("cache.sise", None),
            ("consumer.overrides.group.id", Some("consumer.override.group.id")),
            ("consumer.group.id", None),
            ("sasl.mechanism", None),
            ("transform.a.type", Some("transforms.a.type")),
            ("offset.storage.topic", None),
            ("", None),
        ] {
            assert_eq!(meant_setting(&table, &set, name).as_deref(), meant, "{name}");
        }
    }

    #[test]
    fn a_class_is_suggested_for_a_wrong_package_or_a_few_wrong_letters() {
        let classes = [
            "a.FileStreamSinkConnector",
            "a.FileStreamSourceConnector",
            "a.JdbcSinkConnector",
            "b.JdbcSinkConnector",
            "a.PostgresConnector",
            "a.Cast$Key",
            "a.Cast$Value",
        ]
        .map(str::to_owned);
        for (name, meant) in [
            ("FileSteamSink", Some("a.FileStreamSinkConnector")),
            ("x.FileStreamSourceConector", Some("a.FileStreamSourceConnector")),
            ("b.jdbcsinkconnector", Some("b.JdbcSinkConnector")),
            ("PostgreSQLConnector", Some("a.PostgresConnector")),
            ("a.Cast", Some("a.Cast$Key")),
            ("a.Cast$Vaule", Some("a.Cast$Value")),
            ("a.JdbcSourceConnector", None),
            ("a.MySqlConnector", None),
            ("", None),
        ] {
            assert_eq!(meant_class(&classes, name), meant, "{name}");
        }
    }
}
