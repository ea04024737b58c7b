//! Replays the cases of `interop/connect/formats/converters/Converters.java`.
//!
//! `kafka-4.4.0.jsonl` has its first 500 cases for the seed 1, with Kafka 4.4.0 and Apache Avro 1.12.1.

use std::collections::HashMap;

use klamm_connect_api::{Bytes, Converter, SchemaAndValue, Value};
use serde_json::Value as Json;

use super::intended::{allows_json, writes_big_integer};
use super::notation::{accepted, bytes, compare, data, replay};
use super::{bad_record, converter, encode};
use crate::charset::utf8;
use crate::header::parse_literal;

#[test]
fn results_equal_the_recorded_ones() {
    assert_eq!(replay_all(include_str!("kafka-4.4.0.jsonl")), 500);
}

#[test]
#[ignore = "needs a file of Java's results in KLAMM_TEST_CONVERTER_CASES: interop/connect/formats/run.sh"]
fn fresh_converter_cases_equal_java() {
    let lines = std::fs::read_to_string(std::env::var("KLAMM_TEST_CONVERTER_CASES").unwrap()).unwrap();
    assert!(replay_all(&lines) > 0);
}

/// Cases with the same settings share a converter, and so its caches.
fn replay_all(lines: &str) -> usize {
    let mut converters = HashMap::new();
    replay(lines, &mut |case| {
        let Some(class) = case["class"].as_str() else { return crate::avro::tests::check_apache_case(case) };
        let settings = case["settings"]
            .as_object()
            .unwrap()
            .iter()
            .map(|(name, value)| (name.as_str(), value.as_str().unwrap()));
        // Of two values for a setting, the later one counts.
        let settings = [("replace.null.with.default", "true")].into_iter().chain(settings);
        let entry = converters.entry(format!("{class}{}", case["settings"]));
        check(&mut **entry.or_insert_with(|| converter(class, &Vec::from_iter(settings))), case)
    })
}

/// Each step is done twice, because the second one finds its schema in a cache.
fn check(converter: &mut dyn Converter, case: &Json) -> Result<(), String> {
    let is_header = case["class"] == "storage.SimpleHeaderConverter";
    let comparable = |data: SchemaAndValue| {
        if is_header { SchemaAndValue { value: with_instants(data.value), ..data } } else { data }
    };
    let shown = |bytes: Option<Vec<u8>>| bytes.map(Bytes::from);
    for _ in 0..2 {
        if let Some(written) = case.get("data")
            && !writes_big_integer(case, &data(written))
        {
            compare(
                &encode(converter, &data(written)).map(shown),
                accepted(&case["bytes"]).map(bytes).map(shown),
            )?;
        }
        if let Some(read) = case.get("read") {
            let input = shown(bytes(&case["bytes"]));
            let header = input.as_ref().filter(|_| is_header);
            let found = match header.and_then(|header| parse_literal(&utf8(header))) {
                Some(guess) => Ok(guess),
                None => converter.decode("topic", input.as_ref()).map_err(bad_record),
            };
            let expected = accepted(read).map(data);
            let is_json = case["class"] == "json.JsonConverter";
            if is_json && expected.as_ref().is_some_and(|expected| allows_json(case, &found, expected)) {
                continue;
            }
            compare(&found.map(comparable), expected.map(comparable))?;
        }
    }
    Ok(())
}

/// Java's values do not say whether they are dates, times or timestamps, and those in headers may lack a schema.
fn with_instants(value: Value) -> Value {
    match value {
        Value::Array(values) => Value::Array(values.into_iter().map(with_instants).collect()),
        Value::Map(entries) => Value::Map(
            entries.into_iter().map(|(key, value)| (with_instants(key), with_instants(value))).collect(),
        ),
        other => other.as_millis().map_or(other, Value::Timestamp),
    }
}
