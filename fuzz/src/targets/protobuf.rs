//! Protobuf schemas that clients register, and records that consumers read with them.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use klamm_schema::{Format, Schema, SchemaFault};

use crate::Target;
use crate::allocation::bounded;

pub const TARGET: Target = Target {
    name: "protobuf",
    meaning: "Protobuf schemas as text and as descriptors: printed and read again the same; their records",
    run,
    seeds,
};

/// Separates the schema from the record.
const SEPARATOR: &[u8] = b"@@";

/// The parser needs a few hundred bytes for a token, and each schema has its own copy of the built-in imports.
fn memory_max(len: usize) -> usize {
    16_384 * len + (64 << 20)
}

fn parse(text: &str) -> Result<Schema, SchemaFault> {
    Schema::parse(Format::Protobuf, text, &[])
}

/// A text, or a descriptor, which begins with the tag of its name; then a record in binary or in JSON.
fn run(input: &[u8]) {
    let end = input.windows(SEPARATOR.len()).position(|bytes| bytes == SEPARATOR);
    let (schema, record) =
        end.map_or((input, &[][..]), |end| (&input[..end], &input[end + SEPARATOR.len()..]));
    let text = if schema.starts_with(b"\n") {
        STANDARD.encode(schema)
    } else {
        String::from_utf8_lossy(schema).into()
    };
    bounded(memory_max(input.len()), || {
        let Ok(schema) = parse(&text) else { return };
        let again =
            parse(schema.canonical()).unwrap_or_else(|fault| panic!("{fault}: {}", schema.canonical()));
        assert_eq!(again.canonical(), schema.canonical());
        assert_eq!(again.incompatibilities(&schema), []);
        let normalized = schema.normalized();
        parse(&normalized).unwrap_or_else(|fault| panic!("{fault}: {normalized}"));
        let encoded = schema.encode(&String::from_utf8_lossy(record));
        drop(schema.decode(encoded.as_deref().unwrap_or(record)));
    });
}

fn seeds() -> Vec<Vec<u8>> {
    let all = include_str!("../../../crates/common/schema/src/protobuf/tests/all.proto");
    let well_known = "syntax = 'proto3'; import 'google/protobuf/any.proto'; import 'google/protobuf/struct.proto';
        import 'google/protobuf/duration.proto';
        message A { google.protobuf.Any a = 1; google.protobuf.Value v = 2; optional google.protobuf.Duration d = 3; }";
    let entry = "message A { repeated E e = 1 [(x).y = { z: [1, 'a'] }];
        message E { option map_entry = true; optional string key = 1; optional A value = 2; } }";
    let cases = [
        (
            all,
            r#"{"id": 7, "steps": [-1], "itemsByName": {"a": {}}, "part": [{}], "[shop.v1.urgent]": true}"#,
        ),
        (well_known, r#"{"a": {"@type": "type.googleapis.com/A", "d": "-1.5s"}, "v": [{"a": null}, 1]}"#),
        (entry, r#"{"e": {"k": {}}}"#),
    ];
    let mut seeds = Vec::new();
    for (text, json) in cases {
        let schema = parse(text).expect("a valid schema");
        let descriptor = STANDARD.decode(schema.protobuf().expect("Protobuf").serialized()).expect("base64");
        let record = schema.encode(json).expect("a valid record");
        seeds.push([text.as_bytes(), SEPARATOR, json.as_bytes()].concat());
        seeds.push([&descriptor, SEPARATOR, &record].concat());
    }
    seeds
}
