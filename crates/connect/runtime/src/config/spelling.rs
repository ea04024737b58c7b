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
    // "Correcting" such a name would enable the setting.
    if is_disabled(name) {
        return None;
    }
    for edits in 0..=1 {
        for row in table {
            if may_be_suggested(table, row)
                && let Some(meant) = corrected(name, row, edits)
                && !properties.contains_key(&meant)
            {
                return Some(meant);
            }
        }
    }
    None
}

/// JSON has no comments, so people disable a setting with a mark such as `_` or `#`.
pub fn is_disabled(name: &str) -> bool {
    let is_mark = |letter: char| letter.is_ascii_punctuation() && letter != '.';
    name.starts_with(is_mark) || name.ends_with('_')
}

fn may_be_suggested(table: &[Setting], row: &Setting) -> bool {
    let has_effect = matches!(row.support, Support::Full | Support::Only(_));
    has_effect && !row.is_internal && !is_vague(table, row)
}

/// `name` in the spelling of `row`, if this number of edits is enough for that.
fn corrected(name: &str, row: &Setting, edits: usize) -> Option<String> {
    let mut end = name.len();
    if row.kind == Kind::Prefix {
        // A prefix is compared with the beginning of the name that has the same number of dots.
        let dots = row.name.matches('.').count();
        let (last_dot, _) = name.match_indices('.').nth(dots.checked_sub(1)?)?;
        end = last_dot + 1;
    }
    let (compared, rest) = name.split_at(end);
    if !is_within(&normalized(compared), &normalized(row.name), edits) {
        return None;
    }
    Some(format!("{}{rest}", row.name))
}

/// Whether a row is a prefix of one word. Such a prefix is close to other real ones, as `ssl.` is to `sasl.`.
/// The prefix of a list of aliases, such as `transforms.`, is an exception.
fn is_vague(table: &[Setting], row: &Setting) -> bool {
    let word = row.name.trim_end_matches('.');
    row.kind == Kind::Prefix && !word.contains('.') && table.iter().all(|other| other.name != word)
}

/// The class whose name without the package is closest to that of `name`. Each four letters allow one edit, up to three.
pub fn meant_class<'a>(classes: &'a [String], name: &str) -> Option<&'a str> {
    let name = name.trim();
    let written = short_name(name);
    let edits_max = (written.len() / 4).min(3);
    for edits in 0..=edits_max {
        // Of several close classes, the one that shares the longest beginning with `name` is meant. Among
        // equal ones `max_by_key` takes the last, so they are reversed to get the first.
        let close = classes.iter().rev().filter(|class| is_close_class(&written, class, edits));
        let best = close.max_by_key(|class| shared_beginning(class.as_bytes(), name.as_bytes()));
        if let Some(class) = best {
            return Some(class.as_str());
        }
    }
    None
}

/// A nested class such as `Cast$Key` is also close to the name of its outer class.
fn is_close_class(written: &[u8], class: &str, edits: usize) -> bool {
    let outer = class.split('$').next().unwrap_or_default();
    is_within(written, &short_name(class), edits) || is_within(written, &short_name(outer), edits)
}

/// The name of a class without its package, and without the suffix that all classes of a kind have, even if
/// that is misspelt.
fn short_name(class: &str) -> Vec<u8> {
    let mut name = normalized(class.rsplit('.').next().unwrap_or_default());
    // Both suffixes have nine letters. A misspelt one may have one less or one more.
    for length in [9, 8, 10] {
        let Some(start) = name.len().checked_sub(length) else { continue };
        let end = &name[start..];
        let is_suffix = is_within(end, b"connector", 1) || is_within(end, b"converter", 1);
        if is_suffix && end[0] == b'c' {
            name.truncate(start);
            break;
        }
    }
    name
}

/// The name in lower case, with dots as its only separators.
fn normalized(name: &str) -> Vec<u8> {
    name.to_ascii_lowercase().replace(['_', '-'], ".").into_bytes()
}

/// Number of bytes at the beginning that are equal in both texts.
fn shared_beginning(one: &[u8], other: &[u8]) -> usize {
    one.iter().zip(other).take_while(|(a, b)| a == b).count()
}

/// Whether at most this number of edits turns one text into the other. An edit changes, inserts or deletes a
/// letter, or swaps it with the next one.
fn is_within(one: &[u8], other: &[u8], edits: usize) -> bool {
    let shared = shared_beginning(one, other);
    let one = &one[shared..];
    let other = &other[shared..];
    if edits == 0 || one.is_empty() || other.is_empty() {
        return one.len().max(other.len()) <= edits;
    }
    // The first letters differ, so one edit is spent on them: a change, an insertion, a deletion or a swap.
    let edits_left = edits - 1;
    let is_swapped = one.get(1) == other.first() && other.get(1) == one.first();
    is_within(&one[1..], &other[1..], edits_left)
        || is_within(one, &other[1..], edits_left)
        || is_within(&one[1..], other, edits_left)
        || (is_swapped && is_within(&one[2..], &other[2..], edits_left))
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
            ("_file", None),
            ("#file", None),
            ("file_", None),
            ("_transforms.a.type", None),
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
