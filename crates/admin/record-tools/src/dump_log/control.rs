//! Control records: markers of transactions, and what the quorum writes (Kafka: `ControlRecordType`,
//! `ControlRecordUtils`).

use bytes::Bytes;
use klamm_base::ErrorCode;
use klamm_base::codec::{Message, MessageSchema};
use klamm_raft::records::{
    KRaftVersionRecord, LeaderChangeMessage, SnapshotFooterRecord, SnapshotHeaderRecord, VotersRecord,
};
use klamm_records::{ControlRecordType, EndTxnMarker};
use klamm_tool_base::exception::Exception;
use klamm_tool_base::json::message::to_json;

use super::records::Entry;

/// What follows the offsets and sizes of a control record.
///
/// # Errors
/// Key or value cannot be read.
pub fn describe(record: &Entry<'_>) -> Result<String, Exception> {
    let Some(kind) = ControlRecordType::from_key(record.key) else {
        return Err(invalid(format!("Invalid key of the control record at offset {}", record.offset)));
    };
    let (label, schema) = match kind {
        ControlRecordType::Abort => return marker("ABORT", record),
        ControlRecordType::Commit => return marker("COMMIT", record),
        ControlRecordType::LeaderChange => ("LeaderChange:", LeaderChangeMessage::SCHEMA),
        ControlRecordType::SnapshotHeader => ("SnapshotHeader", SnapshotHeaderRecord::SCHEMA),
        ControlRecordType::SnapshotFooter => ("SnapshotFooter", SnapshotFooterRecord::SCHEMA),
        ControlRecordType::KRaftVersion => ("KRaftVersion", KRaftVersionRecord::SCHEMA),
        ControlRecordType::KRaftVoters => ("KRaftVoters", VotersRecord::SCHEMA),
        ControlRecordType::Unknown(id) => return Ok(format!(" controlType: UNKNOWN({id})")),
    };
    Ok(format!(" {label} {}", json(schema, record)?))
}

fn marker(name: &str, record: &Entry<'_>) -> Result<String, Exception> {
    match EndTxnMarker::from_value(record.value) {
        Some(EndTxnMarker { coordinator_epoch }) => {
            Ok(format!(" endTxnMarker: {name} coordinatorEpoch: {coordinator_epoch}"))
        }
        None => Err(invalid(format!("Invalid value of the {name} marker at offset {}", record.offset))),
    }
}

/// The version is in the message's first field.
fn json(schema: &'static MessageSchema, record: &Entry<'_>) -> Result<String, Exception> {
    let value = record.value.unwrap_or_default();
    let declared = value.first_chunk::<2>().map_or(0, |version| i16::from_be_bytes(*version));
    let version = if schema.versions.contains(declared) { declared } else { schema.versions.max };
    to_json(schema, version, Bytes::copy_from_slice(value), |_, _| None)
        .map_err(|fault| invalid(format!("Invalid control record at offset {}: {fault}", record.offset)))
}

fn invalid(why: String) -> Exception {
    Exception::of_code(ErrorCode::InvalidRecord, Some(why))
}
