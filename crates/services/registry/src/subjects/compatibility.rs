//! Checks a schema against earlier versions, as the level of the subject demands.

use klamm_schema::{Rules, Schema};

use super::candidate::Candidate;
use super::content::Entry;
use super::level::Level;

/// Maximum number of differences that are listed for each direction.
const REASONS_MAX: usize = 100;
/// Maximum size of the old schema in the reasons.
const QUOTED_BYTES_MAX: usize = 10 * 1024;

/// Why the candidate cannot follow `earlier`, which are in ascending order; nothing if it can. The reasons are about the
/// newest version with which it is incompatible.
pub fn reasons<'a>(
    candidate: &Candidate<'_>,
    earlier: impl DoubleEndedIterator<Item = &'a Entry>,
) -> Vec<String> {
    let level = candidate.config.level();
    if level == Level::None {
        return Vec::new();
    }
    let group = candidate.config.text("compatibilityGroup");
    let is_in_group = |entry: &&Entry| {
        group.is_none_or(|property| {
            entry.content().property(property) == candidate.complete.property(property)
        })
    };
    let count = if level.is_transitive() { usize::MAX } else { 1 };
    for entry in earlier.rev().filter(is_in_group).take(count) {
        let mut reasons = differences(candidate, entry, level);
        if !reasons.is_empty() {
            reasons.push(format!("{{oldSchemaVersion: {}}}", entry.version));
            reasons.push(quote(&entry.content().text));
            reasons.push(format!("{{compatibility: '{}'}}", level.name()));
            return reasons;
        }
    }
    Vec::new()
}

fn differences(candidate: &Candidate<'_>, entry: &Entry, level: Level) -> Vec<String> {
    let old = match candidate.state.parse(&entry.subject, entry.content()) {
        Ok(old) => old,
        Err(cause) => {
            let description = format!("The old schema is invalid; delete it or set the level NONE: {cause}");
            return vec![reason("OLD_SCHEMA_INVALID", &description, "/")];
        }
    };
    let old = Named { schema: &old, name: "old schema" };
    let new = Named { schema: &candidate.schema, name: "new schema" };
    let mut reasons = Vec::new();
    if level.is_forward() {
        reasons.extend(unreadable(old, new, candidate.config.rules()));
    }
    if level.is_backward() {
        reasons.extend(unreadable(new, old, candidate.config.rules()));
    }
    reasons
}

/// A schema with the words by which users know it.
#[derive(Clone, Copy)]
struct Named<'a> {
    schema: &'a Schema,
    name: &'static str,
}

fn unreadable(reader: Named<'_>, writer: Named<'_>, rules: Rules) -> Vec<String> {
    let found = reader.schema.incompatibilities_by(writer.schema, rules);
    let reasons = found.iter().take(REASONS_MAX).map(|found| {
        let description =
            found.description.replace("reader's schema", reader.name).replace("writer's schema", writer.name);
        reason(found.kind, &description, &found.path)
    });
    reasons.collect()
}

fn reason(kind: &str, description: &str, path: &str) -> String {
    format!("{{errorType:'{kind}', description:'{description}', additionalInfo:'{path}'}}")
}

fn quote(text: &str) -> String {
    if text.len() <= QUOTED_BYTES_MAX {
        return format!("{{oldSchema: '{text}'}}");
    }
    format!("{{oldSchema: <truncated> '{}...'}}", &text[..text.floor_char_boundary(QUOTED_BYTES_MAX)])
}
