//! Keys and values of offsets, byte for byte as Java's `JsonConverter` writes them without schemas.

use bytes::Bytes;
use klamm_base::json_string::{self, Target};
use klamm_connect_api::data::{write_f32, write_f64};
use klamm_connect_api::{Failure, Fields, Value};
use serde_json::Value as Json;

/// A key with its value; `None` removes it.
pub type Entry = (Bytes, Option<Bytes>);

/// The key of a partition's offset: `["connector",{partition}]`.
pub fn key(connector: &str, partition: &Fields) -> Result<Bytes, Failure> {
    let mut text = String::from("[");
    push_string(&mut text, connector);
    text.push(',');
    push_fields(&mut text, partition)?;
    Ok(Bytes::from(text + "]"))
}

pub fn value(offset: &Fields) -> Result<Bytes, Failure> {
    let mut text = String::new();
    push_fields(&mut text, offset)?;
    Ok(Bytes::from(text))
}

/// The same bytes for all keys that differ only in the order of their fields, in spaces or in escapes.
pub fn canonical(key: &[u8]) -> Vec<u8> {
    let Ok(mut parsed) = serde_json::from_slice::<Json>(key) else { return key.to_vec() };
    parsed.sort_all_objects();
    parsed.to_string().into_bytes()
}

/// The partition in a key, if the key is one of this connector.
pub fn partition_of(key: &[u8], connector: &str) -> Option<Json> {
    let (name, partition): (String, Json) = serde_json::from_slice(key).ok()?;
    (name == connector).then_some(partition)
}

/// Parses the stored value of an offset.
pub fn parse(value: &[u8]) -> Result<Json, Failure> {
    serde_json::from_slice(value).map_err(|error| {
        Failure::fatal(format!(
            "a stored offset is not JSON ({error}); stop the connector, and alter its offsets"
        ))
    })
}

/// The fields of a partition or an offset; `None` for null.
pub fn fields(json: &Json) -> Result<Option<Fields>, Failure> {
    let entries = match json {
        Json::Null => return Ok(None),
        Json::Object(entries) => entries,
        _ => return Err(Failure::fatal("Offsets must be specified as a Map")),
    };
    let mut fields = Fields::default();
    for (name, json) in entries {
        let value = match json {
            Json::Null => Value::Null,
            Json::Bool(flag) => Value::Boolean(*flag),
            Json::Number(number) => match number.as_i64() {
                Some(integer) => Value::Int64(integer),
                None => number.as_f64().into(),
            },
            Json::String(text) => text.as_str().into(),
            Json::Array(_) => return Err(not_primitive(name, "ARRAY")),
            Json::Object(_) => return Err(not_primitive(name, "MAP")),
        };
        fields = fields.with(name, value);
    }
    Ok(Some(fields))
}

fn not_primitive(name: &str, kind: &str) -> Failure {
    Failure::fatal(format!(
        "Offsets may only contain primitive types as values, but field {name} contains {kind}"
    ))
}

fn push_fields(text: &mut String, fields: &Fields) -> Result<(), Failure> {
    text.push('{');
    for (index, (name, value)) in fields.0.iter().enumerate() {
        if index > 0 {
            text.push(',');
        }
        push_string(text, name);
        text.push(':');
        match value {
            Value::Null => text.push_str("null"),
            Value::Boolean(flag) => text.push_str(if *flag { "true" } else { "false" }),
            Value::String(string) => push_string(text, string),
            Value::Bytes(bytes) => push_string(text, &klamm_base::base64::encode(bytes)),
            Value::Float32(number) => push_float(text, number.is_finite(), &|out| write_f32(out, *number)),
            Value::Float64(number) => push_float(text, number.is_finite(), &|out| write_f64(out, *number)),
            _ => {
                let Some(integer) = value.as_i64() else { return Err(not_primitive(name, "another type")) };
                text.push_str(&integer.to_string());
            }
        }
    }
    text.push('}');
    Ok(())
}

/// JSON has no numbers for NaN and the infinities, so these become strings.
fn push_float(text: &mut String, is_finite: bool, write: &dyn Fn(&mut Vec<u8>)) {
    let mut bytes = Vec::new();
    write(&mut bytes);
    let number = String::from_utf8_lossy(&bytes);
    if is_finite { text.push_str(&number) } else { push_string(text, &number) }
}

fn push_string(text: &mut String, string: &str) {
    json_string::push(text, string, Target::Bytes);
}
