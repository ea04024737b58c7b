//! Replays Avro's cases that Java has recorded.
//!
//! `confluent-8.5.jsonl` has results of Confluent's `AvroData` (8.5.0-0, commit 794611bd) with Apache Avro 1.12.1, for generated
//! schemas and values. It lacks the cases that `docs/connect/converters.md` lists as differences.

use klamm_connect_api::{Bytes, SchemaAndValue, Struct, Value};
use serde_json::Value as Json;

use super::decoder;
use crate::avro::{Encoder, Options};
use crate::tests::notation::{accepted, bytes, compare, data, replay, value};

#[test]
fn schemas_and_values_equal_those_of_confluent() {
    assert_eq!(replay(include_str!("confluent-8.5.jsonl"), &mut check_confluent_case), 63);
}

/// The members are those of the other converters' cases, and `avro` is the text of the schema.
fn check_confluent_case(case: &Json) -> Result<(), String> {
    let is_set = |name: &str| case["settings"].get(name).is_some();
    let options = Options {
        has_connect_metadata: !is_set("connect.meta.data"),
        is_enhanced: is_set("enhanced.avro.schema.support"),
        scrubs_names: is_set("scrub.invalid.names"),
        keeps_null: is_set("ignore.default.for.nullables"),
        flattens_single_branch: !is_set("flatten.singleton.unions"),
    };
    let written = case["avro"].as_str().map(str::to_owned).zip(bytes(&case["bytes"]).map(Bytes::from));
    if let Some(given) = case.get("data") {
        compare(&write(&data(given), options), written.clone())?;
    }
    let (Some(read), Some((text, payload))) = (case.get("read"), written) else { return Ok(()) };
    let found = decoder(&text, options)
        .and_then(|decoder| decoder.decode(&payload))
        .map_err(|failure| failure.message);
    let comparable = |data: SchemaAndValue| (data.schema, sorted(data.value));
    compare(&found.map(comparable), accepted(read).map(data).map(comparable))
}

/// The text of the schema, and the data.
pub(super) fn write(data: &SchemaAndValue, options: Options) -> Result<(String, Bytes), String> {
    let (encoder, mut out) =
        (Encoder::new(data.schema.as_ref(), &options).map_err(|it| it.message)?, Vec::new());
    encoder.encode(&mut out, &data.value).map_err(|failure| failure.message)?;
    Ok((encoder.schema_text().to_owned(), out.into()))
}

/// The maps that Java reads have tables of other sizes, and so another order.
fn sorted(value: Value) -> Value {
    match value {
        Value::Array(values) => Value::Array(values.into_iter().map(sorted).collect()),
        Value::Map(entries) => {
            let mut entries: Vec<_> =
                entries.into_iter().map(|(key, value)| (sorted(key), sorted(value))).collect();
            entries.sort_by_key(|(key, _)| format!("{key:?}"));
            Value::Map(entries)
        }
        Value::Struct(fields) => Value::Struct(Struct::new(
            fields.schema().clone(),
            fields.into_values().into_iter().map(sorted).collect(),
        )),
        other => other,
    }
}

/// A case of `AvroCases.java`: the data of Apache Avro is read with all its scalars, and written again with the same bytes.
pub(crate) fn check_apache_case(case: &Json) -> Result<(), String> {
    let options = Options { is_enhanced: true, flattens_single_branch: false, ..Options::default() };
    let decoder = decoder(case["avro"].as_str().unwrap(), options).map_err(|failure| failure.message)?;
    let expected: Vec<Value> =
        case["scalars"].as_array().unwrap().iter().map(|scalar| value(None, scalar)).collect();
    for form in ["bytes", "blocks"] {
        let payload = bytes(&case[form]).unwrap();
        let data = decoder.decode(&payload).map_err(|failure| failure.message)?;
        compare(&Ok(scalars(&data.value)), Some(expected.clone()))?;
        compare(&write(&data, options).map(|(_, bytes)| bytes), bytes(&case["bytes"]).map(Bytes::from))?;
        if payload.split_last().is_some_and(|(_, shorter)| decoder.decode(shorter).is_ok()) {
            return Err("data without its last byte is accepted".to_owned());
        }
    }
    Ok(())
}

/// As Avro stores them.
pub(super) fn scalars(value: &Value) -> Vec<Value> {
    match value {
        Value::Null => Vec::new(),
        Value::Array(values) => values.iter().flat_map(scalars).collect(),
        Value::Map(entries) => {
            entries.iter().flat_map(|(key, value)| [key, value]).flat_map(scalars).collect()
        }
        Value::Struct(fields) => fields.values().iter().flat_map(scalars).collect(),
        Value::Decimal(number) => vec![Value::Bytes(number.to_bytes().into())],
        Value::Date(days) => vec![Value::Int32(*days)],
        Value::Timestamp(millis) => vec![Value::Int64(*millis)],
        other => vec![other.clone()],
    }
}
