//! Fields of JSON files, with the exceptions of Kafka's tools (Kafka: `JsonValue`, `DecodeJson`).

use klamm_base::TopicPartition;
use serde_json::{Map, Value};

use crate::exception::Exception;

/// The first JSON value of a text; the rest is ignored. `None` if there is none.
pub fn first(text: &str) -> Option<Value> {
    serde_json::Deserializer::from_str(text).into_iter::<Value>().next()?.ok()
}

/// # Errors
/// The value has another type.
pub fn object(json: &Value) -> Result<&Map<String, Value>, Exception> {
    json.as_object().ok_or_else(|| mapping(format!("Expected JSON object, received {json}")))
}

/// # Errors
/// The value has another type.
pub fn array(json: &Value) -> Result<&Vec<Value>, Exception> {
    json.as_array().ok_or_else(|| mapping(format!("Expected JSON array, received {json}")))
}

/// # Errors
/// The field is missing.
pub fn field<'a>(object: &'a Map<String, Value>, name: &str) -> Result<&'a Value, Exception> {
    object.get(name).ok_or_else(|| mapping(format!("No such field exists: `{name}`")))
}

/// # Errors
/// The value has another type, or is too large.
pub fn integer(json: &Value) -> Result<i32, Exception> {
    let number = json.as_i64().and_then(|number| i32::try_from(number).ok());
    number.ok_or_else(|| expected("Integer", json))
}

/// # Errors
/// The value has another type.
pub fn long(json: &Value) -> Result<i64, Exception> {
    json.as_i64().ok_or_else(|| expected("Long", json))
}

/// # Errors
/// The value has another type.
pub fn string(json: &Value) -> Result<&str, Exception> {
    json.as_str().ok_or_else(|| expected("String", json))
}

/// The fields `topic` and `partition`.
///
/// # Errors
/// One is missing or has another type.
pub fn partition(object: &Map<String, Value>) -> Result<TopicPartition, Exception> {
    let topic = string(field(object, "topic")?)?;
    Ok(TopicPartition::new(topic, integer(field(object, "partition")?)?))
}

fn expected(kind: &str, json: &Value) -> Exception {
    mapping(format!("Expected `{kind}` value, received {json}"))
}

fn mapping(message: String) -> Exception {
    Exception::new("com.fasterxml.jackson.databind.JsonMappingException", message)
}
