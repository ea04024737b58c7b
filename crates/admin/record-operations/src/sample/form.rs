//! The form of one key or value, or of the data of one schema.

use klamm_client_core::registry::{self, SchemaText};
use klamm_operations::connectors::{RecordPart, Serialization};
use serde_json::Value;

use crate::content::decode::{Decoded, Format};

/// The fields of Debezium's envelope.
const ENVELOPE_FIELDS: [&str; 4] = ["before", "after", "source", "op"];

#[derive(Clone, Copy)]
pub struct Form {
    pub part: RecordPart,
    /// Whether it is one of Debezium's envelopes.
    pub is_change_event: bool,
}

impl Form {
    pub fn of_data(decoded: &Decoded<'_>) -> Form {
        let mut json: Value = serde_json::from_str(&decoded.text()).unwrap_or_default();
        let serialization = match decoded.format {
            Format::Avro => Serialization::Avro,
            Format::Protobuf => Serialization::Protobuf,
            Format::JsonSchema => Serialization::JsonSchema,
            Format::Hex | Format::Base64 | Format::Integer => Serialization::Bytes,
            Format::Text | Format::Json => of_text(&json),
        };
        if serialization == Serialization::JsonWithSchema {
            json = json["payload"].take();
        }
        let part = RecordPart { serialization, has_fields: json.is_object() };
        Form { part, is_change_event: is_change_event(&json) }
    }

    pub fn of_schema(schema: &SchemaText) -> Form {
        let serialization = match schema.format {
            registry::Format::Avro => Serialization::Avro,
            registry::Format::Protobuf => Serialization::Protobuf,
            registry::Format::Json => Serialization::JsonSchema,
        };
        // Protobuf's text is not JSON, and always describes a message.
        let json: Value = serde_json::from_str(&schema.text).unwrap_or_default();
        let kind = json.as_str().or(json["type"].as_str());
        let has_fields = kind.is_none_or(|kind| ["record", "map", "object"].contains(&kind));
        let words = Vec::from_iter(schema.text.split(|it: char| !it.is_alphanumeric() && it != '_'));
        let is_change_event =
            words.contains(&"Envelope") && ENVELOPE_FIELDS.iter().all(|field| words.contains(field));
        Form { part: RecordPart { serialization, has_fields }, is_change_event }
    }
}

/// `json` is null for a text that is not JSON. A number counts as text, because other keys of its topic may be words.
fn of_text(json: &Value) -> Serialization {
    match json {
        Value::Object(members) if members.len() == 2 && has_connect_schema(json) => {
            Serialization::JsonWithSchema
        }
        Value::Object(_) | Value::Array(_) | Value::String(_) => Serialization::Json,
        _ => Serialization::Text,
    }
}

fn has_connect_schema(json: &Value) -> bool {
    let is_schema = |schema: &Value| schema.is_null() || schema["type"].is_string();
    json.get("schema").is_some_and(is_schema) && json.get("payload").is_some()
}

/// Protobuf leaves out the rows that are null, and a truncation has none.
fn is_change_event(json: &Value) -> bool {
    let has_row = match json["op"].as_str() {
        Some("r" | "c" | "u") => json.get("after").is_some(),
        Some("d") => json.get("before").is_some(),
        Some("t") => true,
        _ => false,
    };
    has_row && json["source"].is_object()
}
