//! The key of a record as the id or the routing of a document.

use std::borrow::Cow;

use klamm_base::base64;
use klamm_connect_api::{Failure, Value};
use serde_json::Value as Json;

use super::types::variable_decimal;

/// Whether a key has fields, as those of Debezium do. The original connectors refuse such keys.
pub fn has_fields(key: &Value) -> bool {
    matches!(key, Value::Struct(_) | Value::Map(_))
}

pub fn key_text(key: &Value) -> Result<Cow<'_, str>, Failure> {
    match key {
        Value::String(text) => Ok(Cow::Borrowed(text)),
        Value::Null => Err(Failure::bad_record(
            "the key is null, but the document needs it as its id; give the records keys. key.ignore=true suits \
             only events: each record then becomes a new document, and none is updated or deleted",
        )),
        _ if has_fields(key) => Ok(fields_text(key).into()),
        _ if key.as_i64().or(key.as_millis()).is_some() => Ok(key.to_string().into()),
        _ => Err(Failure::bad_record(format!(
            "the key must be a string, an integer or a struct, but is of type {}; check key.converter",
            key.type_name()
        ))),
    }
}

/// A single field stands for itself. Several are a JSON array, so that no two keys have the same text.
fn fields_text(key: &Value) -> String {
    let mut parts = parts(key);
    let whole = if parts.len() == 1 { parts.remove(0) } else { Json::Array(parts) };
    match whole {
        Json::String(text) => text,
        other => other.to_string(),
    }
}

fn parts(value: &Value) -> Vec<Json> {
    match value {
        Value::Struct(fields) => fields.values().iter().map(part).collect(),
        Value::Array(values) => values.iter().map(part).collect(),
        Value::Map(entries) => {
            // A map has no order of its own.
            let mut sorted: Vec<&(Value, Value)> = entries.iter().collect();
            sorted.sort_by(|a, b| a.0.as_str().cmp(&b.0.as_str()));
            sorted.into_iter().map(|entry| part(&entry.1)).collect()
        }
        _ => Vec::new(),
    }
}

fn part(value: &Value) -> Json {
    if let Some(number) = value.as_i64().or(value.as_millis()) {
        return number.into();
    }
    if let Some(number) = variable_decimal(value) {
        return number.to_string().into();
    }
    match value {
        Value::Null => Json::Null,
        Value::Bytes(bytes) => base64::encode(bytes).into(),
        Value::Struct(_) | Value::Array(_) | Value::Map(_) => Json::Array(parts(value)),
        other => other.to_string().into(),
    }
}
