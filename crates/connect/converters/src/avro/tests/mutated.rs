//! Damaged copies of the schemas and data that Java has written.

use klamm_connect_api::{FailureKind, SchemaAndValue};
use klamm_schema::{Format, Schema};
use klamm_testing::mutation::Mutator;
use klamm_testing::random::seeds;
use serde_json::Value as Json;

use super::decoder;
use super::recorded::{scalars, write};
use crate::avro::decoder::Decoder;
use crate::avro::names::ENUM;
use crate::avro::{Encoder, Options};
use crate::logical::count_values;
use crate::tests::notation::bytes;

/// With these, what is read is written with the same types and values.
fn options() -> Options {
    Options { is_enhanced: true, keeps_null: true, flattens_single_branch: false, ..Options::default() }
}

/// Schemas with their data.
fn cases() -> Vec<(String, Vec<u8>)> {
    let lines = include_str!("confluent-8.5.jsonl")
        .lines()
        .chain(include_str!("../../tests/kafka-4.4.0.jsonl").lines());
    let case = |line: &str| {
        let case: Json = serde_json::from_str(line).unwrap();
        case["avro"].as_str().map(str::to_owned).zip(bytes(&case["bytes"]))
    };
    lines.filter(|line| line.contains("\"avro\"")).filter_map(case).collect()
}

/// `None` for a bad record.
fn checked(decoder: &Decoder, payload: &[u8]) -> Option<SchemaAndValue> {
    let decoded = decoder.decode(payload);
    let data = decoded.inspect_err(|failure| assert_eq!(failure.kind, FailureKind::BadRecord)).ok()?;
    assert!(count_values(&data.value) <= 200_000 + 9 * payload.len());
    assert_eq!(data.schema.as_ref().map_or(Ok(()), |schema| schema.validate(&data.value)), Ok(()));
    Some(data)
}

#[test]
fn damaged_data_is_refused_or_fits_its_schema_and_can_be_written_again_randomized() {
    let (mut cases, mut accepted) = (cases(), 0);
    // A string with the parameters of an enum is read with any text, and written only with a symbol.
    cases.retain(|(text, _)| !text.contains(ENUM));
    for seed in seeds(0..1000) {
        let mut mutator = Mutator::new(seed);
        let ((text, valid), (_, other)) = (mutator.pick(&cases), mutator.pick(&cases));
        let Ok(first) = decoder(text, options()) else { continue };
        let found = (0..4).filter_map(|_| checked(&first, &mutator.mutated(valid, other))).last();
        let Some(data) = found.filter(|data| data.schema.is_some()) else { continue };
        let Ok(encoder) = Encoder::new(data.schema.as_ref(), &options()) else { continue };
        let mut payload = Vec::new();
        assert_eq!(encoder.encode_payload(&mut payload, &data.value), Ok(()), "{text}");
        let again = checked(&decoder(encoder.schema_text(), options()).unwrap(), &payload).expect(text);
        assert_eq!(format!("{:?}", scalars(&again.value)), format!("{:?}", scalars(&data.value)), "{text}");
        accepted += 1;
    }
    assert!(accepted > 300, "{accepted}");
}

#[test]
fn damaged_schemas_are_refused_or_can_be_used_randomized() {
    let (cases, mut accepted) = (cases(), 0);
    for seed in seeds(0..3000) {
        let mut mutator = Mutator::new(seed);
        let ((valid, payload), (other, _)) = (mutator.pick(&cases), mutator.pick(&cases));
        let Ok(avro) = Schema::parse(Format::Avro, &mutator.mutated_text(valid, other), &[]) else {
            continue;
        };
        let options = *mutator.pick(&[options(), Options::default()]);
        match Decoder::new(&avro, Some(1), options) {
            Ok(decoder) => {
                accepted += checked(&decoder, payload).iter().flat_map(|data| write(data, options)).count()
            }
            Err(failure) => assert_eq!(failure.kind, FailureKind::BadRecord),
        }
    }
    assert!(accepted > 100, "{accepted}");
}
