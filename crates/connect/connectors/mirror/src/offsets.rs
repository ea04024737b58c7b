//! Source partitions, with their fields in the order of Java's maps, and the validation of changed offsets
//! (Kafka: `MirrorUtils`).

use std::ops::RangeInclusive;

use klamm_connect_api::{Failure, Fields, SourceOffset, TopicPartition, Value};

/// The field that all offsets have.
pub const OFFSET: &str = "offset";
const PARTITION: &str = "partition";

/// The source partition of copied records.
pub fn partition_for_records(source: &str, partition: &TopicPartition) -> Fields {
    let fields = Fields::default().with("cluster", source).with(PARTITION, partition.partition);
    fields.with("topic", partition.topic.clone())
}

/// The inverse of [`partition_for_records`]: the partition in the source cluster that these fields name.
pub fn partition_of(fields: &Fields) -> Option<TopicPartition> {
    let index = fields.get(PARTITION)?.as_i64()?.try_into().ok()?;
    Some(TopicPartition::new(fields.get("topic")?.as_str()?, index))
}

/// The source partition of a group's checkpoints for a partition of the target cluster.
pub fn partition_for_checkpoints(group: &str, partition: &TopicPartition) -> Fields {
    let fields =
        Fields::default().with(PARTITION, partition.partition).with("topic", partition.topic.clone());
    fields.with("group", group)
}

/// The source partition of heartbeats.
pub fn partition_for_heartbeats(source: &str, target: &str) -> Fields {
    Fields::default().with("sourceClusterAlias", source).with("targetClusterAlias", target)
}

/// The offset of all checkpoints and heartbeats.
pub fn zero() -> Fields {
    Fields::default().with(OFFSET, 0_i64)
}

/// Checks that changed offsets are in `range`, and that their partitions have the fields of
/// `example`. Any offset may be removed. The values of `example` only show which fields are texts and which
/// are numbers.
///
/// # Errors
/// A field is missing or has an invalid value.
pub fn check_changes(
    changes: &[SourceOffset],
    example: &Fields,
    range: RangeInclusive<i64>,
) -> Result<bool, Failure> {
    for SourceOffset { partition, offset } in changes {
        let Some(offset) = offset else { continue };
        for (name, value) in &example.0 {
            // The only number in a source partition is the index of a topic's partition.
            let is_number = value.as_i64().is_some();
            let expected = if is_number { Expected::Number(0..=i64::from(i32::MAX)) } else { Expected::Text };
            check_field("partition", partition, name, expected)?;
        }
        check_field("offset", offset, OFFSET, Expected::Number(range.clone()))?;
    }
    Ok(true)
}

/// What the value of a field must be.
enum Expected {
    Text,
    Number(RangeInclusive<i64>),
}

fn check_field(what: &str, fields: &Fields, name: &str, expected: Expected) -> Result<(), Failure> {
    let reason = match (fields.get(name), expected) {
        (None, _) => format!("is missing the '{name}' key, which is required"),
        (Some(Value::String(_)), Expected::Text) => return Ok(()),
        (Some(value), Expected::Text) => {
            format!("has an invalid value {value} for the '{name}' key, which must be a string")
        }
        (Some(value), Expected::Number(range)) => {
            let rule = match value.as_i64() {
                Some(number) if range.contains(&number) => return Ok(()),
                Some(_) if *range.end() == 0 => "; the only accepted value is 0",
                Some(..0) if *range.start() == -1 => ", which cannot be less than -1",
                Some(..0) => ", which cannot be negative",
                _ => ", which must be an integer",
            };
            format!("has an invalid value {value} for the '{name}' key{rule}")
        }
    };
    let entries: Vec<String> = fields.0.iter().map(|(name, value)| format!("{name}={value}")).collect();
    Err(Failure::fatal(format!("Source {what} {{{}}} {reason}", entries.join(", "))))
}
