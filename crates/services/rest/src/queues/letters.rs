//! Chooses the dead-letter topic of a queue, and the settings with which its letters are complete.

use klamm_config::Properties;

use super::{COPIES_RECORDS, DEAD_LETTER_TOPIC};
use crate::call::Call;
use crate::fault::{Fault, Kind, Result};
use crate::json::excerpt;

const MESSAGE_BYTES_MAX: &str = "max.message.bytes";
/// Room for the six headers that a letter has besides those of its job.
const LETTER_HEADER_BYTES: i32 = 4096;

/// Adds the dead-letter topic to the `changes` of a group that has the settings `present`. `field` is the value of
/// `dead_letter_topic`. A group that has made no choice gets a topic, because it would drop its dead jobs otherwise.
pub fn choose(
    call: &Call<'_>,
    field: Option<&str>,
    present: &Properties,
    changes: &mut Properties,
) -> Result<()> {
    let present_name = present.get(DEAD_LETTER_TOPIC).map(|name| name.trim());
    let name = match (field, changes.get(DEAD_LETTER_TOPIC), present_name) {
        (Some(_), Some(_), _) => {
            return Err(Fault::invalid(format!("give either dead_letter_topic or {DEAD_LETTER_TOPIC}")));
        }
        (Some(name), None, _) => name.to_owned(),
        (None, Some(name), _) => name.trim().to_owned(),
        (None, None, Some(_)) => return Ok(()),
        (None, None, None) => default_name(call),
    };
    if !name.is_empty() {
        check(call, &name).map_err(|fault| with_advice(fault, &name))?;
        if !present.contains_key(COPIES_RECORDS) {
            changes.entry(COPIES_RECORDS.to_owned()).or_insert_with(|| "true".to_owned());
        }
    }
    if let Some(other) = present_name.filter(|other| field.is_some() && !other.is_empty() && *other != name) {
        let message = format!(
            "group {} has the dead-letter topic {other}, which belongs to the group and serves all its topics; \
             to change it for all of them, give {DEAD_LETTER_TOPIC} in settings",
            call.parameter("group")
        );
        return Err(Fault::new(Kind::Conflict, message));
    }
    changes.insert(DEAD_LETTER_TOPIC.to_owned(), name);
    Ok(())
}

/// The name of the dead-letter topic and the settings that it needs; `None` if it needs no change. The arguments are
/// the changes of the queue's group and topic.
pub fn topic_changes(
    call: &Call<'_>,
    of_group: &Properties,
    of_topic: &Properties,
) -> Option<(String, Properties)> {
    let node = &call.context.options.node;
    let present = node.group_settings(call.parameter("group"));
    let name = of_group.get(DEAD_LETTER_TOPIC).or(present.get(DEAD_LETTER_TOPIC))?.trim();
    let given_bytes = of_topic.get(MESSAGE_BYTES_MAX).and_then(|bytes| bytes.trim().parse().ok());
    let job_bytes = given_bytes.unwrap_or_else(|| node.message_bytes_max(call.parameter("topic")));
    let is_too_small = node.message_bytes_max(name) < job_bytes;
    let needs_change = is_too_small || of_group.contains_key(DEAD_LETTER_TOPIC);
    if name.is_empty() || !needs_change {
        return None;
    }
    let mut changes = Properties::new();
    changes.insert("errors.deadletterqueue.group.enable".to_owned(), "true".to_owned());
    if is_too_small {
        changes
            .insert(MESSAGE_BYTES_MAX.to_owned(), job_bytes.saturating_add(LETTER_HEADER_BYTES).to_string());
    }
    Some((name.to_owned(), changes))
}

/// The caller may not have asked for this topic, and so may not know what it is for.
pub fn with_advice(mut fault: Fault, name: &str) -> Fault {
    if matches!(fault.kind, Kind::Invalid | Kind::Forbidden) {
        fault.message = format!(
            "the dead-letter topic {} cannot be used: {}; give another one as dead_letter_topic, or \"\" to drop dead jobs",
            excerpt(name),
            fault.message.trim_end_matches('.')
        );
    }
    fault
}

fn default_name(call: &Call<'_>) -> String {
    let prefix = call.context.options.node.dead_letter_prefix();
    // Without a prefix, the name could be that of an ordinary topic.
    let prefix = if prefix.is_empty() { "dlq." } else { &*prefix };
    // Groups may have characters that topics may not. Letters name their group, so two groups can share a topic.
    let is_legal = |character: char| character.is_ascii_alphanumeric() || "._-".contains(character);
    let suffix = call.parameter("group").replace(|character| !is_legal(character), "-");
    format!("{prefix}{suffix}")
}

/// The brokers would take any name, and complain only at the first dead job.
fn check(call: &Call<'_>, name: &str) -> Result<()> {
    let node = &call.context.options.node;
    let prefix = node.dead_letter_prefix();
    if !node.writes_dead_letters() {
        let message = "the cluster writes no dead letters; run kafka-features upgrade --feature share.version=2, or give \
                       \"\" as dead_letter_topic to drop dead jobs";
        Err(Fault::new(Kind::Conflict, message))
    } else if !name.starts_with(&*prefix) {
        Err(Fault::invalid(format!("it must begin with {prefix} (errors.deadletterqueue.topic.name.prefix)")))
    } else if name == call.parameter("topic") {
        Err(Fault::invalid("it must not be the topic of the queue"))
    } else {
        Ok(())
    }
}
