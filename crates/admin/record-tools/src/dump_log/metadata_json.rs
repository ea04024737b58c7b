//! Records of `__cluster_metadata` as JSON (Kafka: `ClusterMetadataLogMessageParser`).

use bytes::Bytes;
use klamm_base::codec::Writer;
use klamm_metadata::record::{RecordFault, VersionedRecord};
use klamm_tool_base::command_line::secrets::Secrets;
use klamm_tool_base::json::message::to_json;

use super::records::Entry;

/// The record as JSON, or an error message.
pub fn read(record: &Entry<'_>, secrets: Secrets) -> String {
    let value = Bytes::copy_from_slice(record.value.unwrap_or_default());
    json(value, secrets).unwrap_or_else(|why| format!("Error at {}, skipping. {why}", record.offset))
}

fn json(value: Bytes, secrets: Secrets) -> Result<String, String> {
    let VersionedRecord { mut record, version } =
        VersionedRecord::decode(value).map_err(|fault| explain(&fault))?;
    secrets.redact(&mut record);
    let schema = record.schema();
    let mut body = Writer::new();
    record.message().encode(&mut body, version).map_err(|fault| fault.to_string())?;
    let data = to_json(schema, version, body.into_bytes(), |_, _| None).map_err(|fault| fault.to_string())?;
    let name = constant(schema.name());
    Ok(format!("{{\"type\":\"{name}\",\"version\":{version},\"data\":{data}}}"))
}

/// The message of Kafka's exception.
fn explain(fault: &RecordFault) -> String {
    match fault {
        RecordFault::FrameVersion { version } => unknown_frame(*version),
        RecordFault::UnknownType { record_type } => unknown_type(*record_type),
        RecordFault::TrailingBytes { record_type, count, .. } => {
            format!("Found {count} byte(s) of garbage after {record_type}")
        }
        other => other.to_string(),
    }
}

/// Kafka's message for records in a frame of another version.
pub fn unknown_frame(version: u32) -> String {
    const FAILED: &str = "Could not deserialize metadata record";
    if version == 0 {
        let preview = "upgrades from the preview release of KRaft in 2.8 to newer versions are not supported";
        return format!("{FAILED} with frame version 0. Note that {preview}.");
    }
    format!("{FAILED} due to unknown frame version {version}(only frame version 1 is supported)")
}

/// Kafka's message for record types that it does not know.
pub fn unknown_type(id: u32) -> String {
    format!("org.apache.kafka.common.errors.UnsupportedVersionException: Unknown metadata id {id}")
}

/// `TOPIC_RECORD` of `TopicRecord`.
fn constant(name: &str) -> String {
    let mut constant = String::with_capacity(name.len() + 4);
    let mut follows_capital = true;
    for letter in name.chars() {
        if letter.is_ascii_uppercase() && !follows_capital {
            constant.push('_');
        }
        follows_capital = letter.is_ascii_uppercase();
        constant.push(letter.to_ascii_uppercase());
    }
    constant
}
