//! The mapping of an index for the documents of a schema.

use klamm_connect_api::{Logical, Schema, Type, Value};
use serde_json::{Map, Value as Json, json};

/// Longer texts are searchable by their words, but not as a whole.
const KEYWORD_CHARS_MAX: u32 = 256;

pub fn mapping(schema: &Schema) -> Json {
    let name = match (&schema.kind, schema.logical()) {
        (_, Some(Logical::Decimal)) | (Type::Float64, None) => "double",
        (_, Some(_)) => "date",
        (Type::Boolean, _) => "boolean",
        (Type::Int8, _) => "byte",
        (Type::Int16, _) => "short",
        (Type::Int32, _) => "integer",
        (Type::Int64, _) => "long",
        (Type::Float32, _) => "float",
        (Type::Bytes, _) => "binary",
        (Type::String, _) => {
            let keyword = json!({ "type": "keyword", "ignore_above": KEYWORD_CHARS_MAX });
            return json!({ "type": "text", "fields": { "keyword": keyword } });
        }
        // The server has no type for arrays: each field may have several values.
        (Type::Array(element), _) => return mapping(element),
        (Type::Map(key, value), _) => {
            return json!({ "properties": { "key": mapping(key), "value": mapping(value) } });
        }
        (Type::Struct(fields), _) => {
            let mut properties = Map::new();
            for field in fields {
                properties.insert(field.name.to_string(), mapping(&field.schema));
            }
            return json!({ "properties": properties });
        }
    };
    match schema.default.as_ref().and_then(null_value) {
        Some(default) => json!({ "type": name, "null_value": default }),
        None => json!({ "type": name }),
    }
}

/// A field's default as `null_value`, which the server indexes in place of null. It allows none for text and
/// bytes.
fn null_value(default: &Value) -> Option<Json> {
    let number = |number: f64| serde_json::Number::from_f64(number).map(Json::Number);
    match default {
        Value::Boolean(flag) => Some(Json::Bool(*flag)),
        Value::Float32(float) => number((*float).into()),
        Value::Float64(float) => number(*float),
        Value::Decimal(decimal) => number(decimal.to_f64()),
        other => other.as_i64().or(other.as_millis()).map(Json::from),
    }
}
