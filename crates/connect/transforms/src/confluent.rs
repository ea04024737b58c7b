//! `ExtractTopic` and `TombstoneHandler`, with the settings of Confluent's classes.

use std::sync::Arc;

use klamm_connect_api::settings::Rule;
use klamm_connect_api::{Failure, Origin, Record, Setting, Settings, Transform, Value, Verdict};

use crate::common::{Made, Part};

const FIELD: Setting = Setting::string("field")
    .default("")
    .doc("The field or header that has the topic. If it is empty, the whole key or value is the topic.");
const FORMAT: Setting =
    Setting::string("field.format").default("PLAIN").supports(&["PLAIN"]).doc("The syntax of field.");
const SKIPS_MISSING: Setting = Setting::boolean("skip.missing.or.null", false)
    .doc("Whether a record without a new topic keeps its old one. Otherwise it is a bad record.");
pub const TOPIC_SETTINGS: &[Setting] = &[FIELD, FORMAT, SKIPS_MISSING];

struct ExtractTopic {
    /// `None` for a header.
    part: Option<Part>,
    field: String,
    skips_missing: bool,
}

/// Without a `part`, the topic is in a header.
pub fn extract_topic(settings: &Settings, part: Option<Part>) -> Made {
    let field = settings.text(&FIELD).to_owned();
    if part.is_none() && field.is_empty() {
        return Err(Failure::fatal("field must name the header that has the topic"));
    }
    Ok(Box::new(ExtractTopic { part, field, skips_missing: settings.flag(&SKIPS_MISSING) }))
}

impl Transform for ExtractTopic {
    fn apply(&mut self, record: &mut Record, _: Option<&Origin>) -> Result<Verdict, Failure> {
        let found = match self.part {
            Some(part) if self.field.is_empty() => Some(&part.of(record).value),
            Some(part) => part.of(record).value.get_without_default(&self.field),
            None => {
                let header = record.headers.iter().rfind(|header| *header.key == *self.field);
                header.map(|header| &header.value.value)
            }
        };
        let topic: Arc<str> = match found.unwrap_or(&Value::Null) {
            Value::Null if self.skips_missing => return Ok(Verdict::Keep),
            Value::Null => {
                let remedy = "with skip.missing.or.null=true, such a record keeps its topic";
                return Err(Failure::bad_record("the new topic is missing or null").remedy(remedy));
            }
            Value::String(text) if !text.is_empty() => Arc::clone(text),
            number if number.as_i64().is_some() => number.to_string().into(),
            _ => {
                return Err(Failure::bad_record(
                    "the new topic must be an integer, or a text that is not empty",
                ));
            }
        };
        record.topic = topic;
        Ok(Verdict::Keep)
    }
}

pub const BEHAVIOR: Setting = Setting::string("behavior")
    .default("warn")
    .rule(Rule::OneOfAnyCase(&["ignore", "warn", "fail"]))
    .doc("Whether a tombstone is dropped, dropped with a warning, or a bad record.");

struct TombstoneHandler {
    warns: bool,
    fails: bool,
    dropped: u64,
}

pub fn handle_tombstones(settings: &Settings) -> Made {
    let warns = settings.is(&BEHAVIOR, "warn");
    let fails = settings.is(&BEHAVIOR, "fail");
    Ok(Box::new(TombstoneHandler { warns, fails, dropped: 0 }))
}

impl Transform for TombstoneHandler {
    fn apply(&mut self, record: &mut Record, _: Option<&Origin>) -> Result<Verdict, Failure> {
        if !record.value.value.is_null() {
            return Ok(Verdict::Keep);
        }
        if self.fails {
            return Err(Failure::bad_record("the record is a tombstone, and behavior is fail"));
        }
        self.dropped += 1;
        // The warnings become rarer, so that they cannot fill the log.
        if self.warns && self.dropped.is_power_of_two() {
            tracing::warn!(
                "TombstoneHandler drops a tombstone of {} ({} so far)",
                record.topic,
                self.dropped
            );
        }
        Ok(Verdict::Drop)
    }
}
