//! The records of the coordinators' own topics as JSON.

use klamm_client_core::consumer::ConsumedRecord;
use klamm_coordinator::{group, share, txn};
use klamm_tool_base::json::coordinator::{self, Renames, transaction_status};

use super::part::Part;

/// `None` for other topics, and for records of an unknown type or version.
pub fn to_json(record: &ConsumedRecord, part: Part) -> Option<String> {
    let unchanged: Renames = |_, _, _| |_, _| None;
    let (types, renames): (_, Renames) = match &*record.partition.topic {
        "__consumer_offsets" => (group::records::registry(), unchanged),
        "__share_group_state" => (share::records::registry(), unchanged),
        "__transaction_state" => (txn::records::registry(), |_, _, _| transaction_status),
        _ => return None,
    };
    let value = record.value.clone().filter(|_| part == Part::Value);
    let read = coordinator::read(types, record.key.clone()?, value, renames).ok()?;
    if part == Part::Value {
        return read.value.map(|(_, json)| json);
    }
    let kind = klamm_base::codec::Kind::CoordinatorKey { api_key: read.id };
    let name = types.iter().find(|message| message.schema.kind == kind)?.name().trim_end_matches("Key");
    Some(format!(r#"{{"type":"{name}",{}"#, read.key.strip_prefix('{')?))
}
