//! Tests of JSON Schema. interop/schemas/rules checks verdicts with Python's validator.

mod compatibility;
mod keywords;
mod limits;
mod random;
mod text;

use crate::{Format, Schema, SchemaFault};

const NEWEST: &str = "'$schema':'https://json-schema.org/draft/2020-12/schema'";

/// Single quotes stand for double quotes in all tests.
fn json(text: &str) -> String {
    text.replace('\'', "\"")
}

fn parse(text: &str) -> Result<Schema, SchemaFault> {
    Schema::parse(Format::Json, &json(text), &[])
}

fn kinds(reader: &str, writer: &str) -> Vec<&'static str> {
    parse(reader)
        .unwrap()
        .incompatibilities(&parse(writer).unwrap())
        .iter()
        .map(|reason| reason.kind)
        .collect()
}
