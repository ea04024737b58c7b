//! `AvroConverter`: a schema from the registry, and a record in it.

use klamm_connect_api::{FailureKind, SchemaAndValue};
use klamm_connect_converters::avro::{Encoder, Options, fuzzing};
use klamm_schema::{Format, Schema};

use super::json::recorded_bytes;
use crate::input::{Input, seed};
use crate::parts::{Accepted, Part};

/// A record may stand for 200,000 values, because some take no bytes.
pub const AVRO: Part = Part::new("Avro", avro, seeds).with_memory_mib(256);

/// No schema and no record may stop a task that tolerates bad records, and a value fits its schema.
fn decode(text: &str, options: Options, payload: &[u8]) -> Option<SchemaAndValue> {
    let schema = Schema::parse(Format::Avro, text, &[]).ok()?;
    let decoded = fuzzing::decode(&schema, options, payload);
    let data = decoded.inspect_err(|failure| assert_eq!(failure.kind, FailureKind::BadRecord)).ok()?;
    if let Some(schema) = &data.schema {
        assert_eq!(schema.validate(&data.value), Ok(()), "{text}");
    }
    Some(data)
}

/// If the value can be written, it can also be read again.
fn avro(mut input: Input<'_>) -> Accepted {
    let options = Options {
        has_connect_metadata: input.flag(),
        is_enhanced: input.flag(),
        scrubs_names: input.flag(),
        keeps_null: input.flag(),
        flattens_single_branch: input.flag(),
    };
    let text = input.text()?;
    let data = decode(text, options, input.rest())?;
    if let Ok(encoder) = Encoder::new(data.schema.as_ref(), &options)
        && let Ok(payload) = fuzzing::encode(&encoder, &data.value)
    {
        assert!(decode(encoder.schema_text(), options, &payload).is_some(), "{}", encoder.schema_text());
    }
    Some(())
}

/// The schemas and records that Java has written.
fn seeds() -> Vec<Vec<u8>> {
    let paths = ["converters/src/avro/tests/confluent-8.5.jsonl", "converters/src/tests/kafka-4.4.0.jsonl"];
    let of_case = |case: serde_json::Value| {
        let text = case["avro"].as_str()?;
        Some(seed(&[1, 0, 0, 0, 1], &[text.as_bytes()], &recorded_bytes(&case)?))
    };
    paths.into_iter().flat_map(super::recorded).filter_map(of_case).collect()
}
