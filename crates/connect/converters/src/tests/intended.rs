//! The results that differ from Java's on purpose, because Java changes a value.
//!
//! Two further differences need no exception. The replay sets `replace.null.with.default` to Java's default,
//! and it compares the guess for a header before the converter checks that it keeps the text.

use klamm_connect_api::{SchemaAndValue, Value};
use serde_json::Value as Json;

/// Whether `JsonConverter` may read `found` where Java reads `expected`.
pub fn allows_json(case: &Json, found: &Result<SchemaAndValue, String>, expected: &SchemaAndValue) -> bool {
    let text = case["bytes"].as_str().unwrap_or_default();
    match found {
        Err(message) => {
            // What Java has written together with its schema must be accepted.
            let has_own_schema = case.get("data").is_some()
                && text.starts_with(r#"{"schema":{"#)
                && case["settings"].get("schema.content").is_none();
            let causes = ["without changing it", "a string without single surrogates"];
            !has_own_schema && causes.iter().any(|cause| message.ends_with(cause))
        }
        Ok(found) if found.schema.is_none() && has_big_integer(&found.value) => {
            with_zeros(&SchemaAndValue::schemaless(wrapped(&found.value))) == with_zeros(expected)
        }
        Ok(found) => {
            let has_special_float = with_zeros(found) != format!("{found:?}");
            // Within the keys of a map, such a float also changes the order and the number of the entries.
            let has_pairs = text.contains("[[") && format!("{found:?}").contains("Map(");
            has_special_float && (has_pairs || with_zeros(found) == with_zeros(expected))
        }
    }
}

/// Java reads NaN, the infinities and a negative zero as zero.
fn with_zeros(data: &SchemaAndValue) -> String {
    let special = ["(NaN)", "(inf)", "(-inf)", "(-0.0)"];
    special.into_iter().fold(format!("{data:?}"), |text, number| text.replace(number, "(0.0)"))
}

/// Without a schema, Java keeps the lowest 64 bits of an integer.
fn wrapped(value: &Value) -> Value {
    match value {
        Value::Decimal(number) => Value::Int64(number.wrapping_i64()),
        Value::Array(values) => Value::Array(values.iter().map(wrapped).collect()),
        Value::Map(entries) => {
            Value::Map(entries.iter().map(|(key, value)| (key.clone(), wrapped(value))).collect())
        }
        other => other.clone(),
    }
}

/// Whether `JsonConverter` gets an integer beyond 64 bits without a schema, which only Java refuses.
pub fn writes_big_integer(case: &Json, data: &SchemaAndValue) -> bool {
    case["class"] == "json.JsonConverter" && data.schema.is_none() && has_big_integer(&data.value)
}

fn has_big_integer(value: &Value) -> bool {
    match value {
        Value::Decimal(number) => number.is_big_integer(),
        Value::Array(values) => values.iter().any(has_big_integer),
        Value::Map(entries) => {
            entries.iter().any(|(key, value)| has_big_integer(key) || has_big_integer(value))
        }
        _ => false,
    }
}
