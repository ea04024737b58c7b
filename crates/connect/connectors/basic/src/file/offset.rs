//! The fields of the source's offsets, and their checks.

use klamm_connect_api::{Failure, SourceOffset, Value};

pub const FILENAME: &str = "filename";
pub const POSITION: &str = "position";
pub const CHECKSUM: &str = "checksum";

pub fn parse_position(value: &Value) -> Result<u64, Failure> {
    match value.as_i64() {
        Some(position) if position >= 0 => Ok(position.cast_unsigned()),
        _ => Err(Failure::fatal(format!(
            "the stored offset {value} is not a position; stop the connector and alter it"
        ))),
    }
}

/// Checks a change of the offsets, and fails with Kafka's message. Any offset may be removed, also one of a
/// malformed partition.
pub fn check_change(change: &SourceOffset) -> Result<(), &'static str> {
    let Some(offset) = &change.offset else { return Ok(()) };
    let position =
        offset.get(POSITION).ok_or("Offset objects should either be null or contain the key 'position'")?;
    match position.as_i64() {
        None => Err("The value for the 'position' key in the offset is expected to be a Long value"),
        Some(..0) => Err("The value for the 'position' key in the offset should be a non-negative value"),
        Some(_) if change.partition.get(FILENAME).is_none() => {
            Err("Partition objects should contain the key 'filename'")
        }
        Some(_) => Ok(()),
    }
}
