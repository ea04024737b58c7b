//! Subscriptions and assignments of classic consumer groups, which `GroupMetadataValue` has as opaque bytes
//! (Kafka: `OffsetsMessageParser`).

use bytes::Bytes;
use klamm_base::base64;
use klamm_base::codec::{Message, MessageSchema};
use klamm_coordinator::group::records::GroupMetadataValue;
use klamm_wire::consumer_protocol::{
    CONSUMER_PROTOCOL_TYPE, ConsumerProtocolAssignment, ConsumerProtocolSubscription, split_version,
};

use klamm_tool_base::json::message::{Rename, to_json};

/// The record type of `GroupMetadataValue`.
const GROUP_METADATA: i16 = 2;

/// The fields of a value of `__consumer_offsets` to be replaced.
pub fn renames(id: i16, version: i16, value: &Bytes) -> Rename {
    let is_consumer = || {
        GroupMetadataValue::from_bytes(value.clone(), version)
            .is_ok_and(|group| group.protocol_type == CONSUMER_PROTOCOL_TYPE)
    };
    if id == GROUP_METADATA && is_consumer() { rename } else { |_, _| None }
}

fn rename(name: &str, json: &str) -> Option<String> {
    let schema: &MessageSchema = match name {
        "subscription" => ConsumerProtocolSubscription::SCHEMA,
        "assignment" => ConsumerProtocolAssignment::SCHEMA,
        _ => return None,
    };
    let (version, message) = split_version(base64::decode(json.trim_matches('"'))?.into())?;
    // Bytes that cannot be read stay as they are.
    to_json(schema, version, message, |_, _| None).ok()
}
