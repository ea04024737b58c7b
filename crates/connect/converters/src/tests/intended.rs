//! The results that differ from Java's on purpose, because Java changes a value.
//!
//! Two further differences need no exception. The replay sets `replace.null.with.default` to Java's default,
//! and it compares the guess for a header before the converter checks that it keeps the text.

use klamm_connect_api::SchemaAndValue;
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
