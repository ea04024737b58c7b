//! Tests of Protobuf schemas through the public interface.

mod compatibility;
mod data;
mod invalid;
mod random;
mod text;

use crate::{Dependency, Format, Schema, SchemaFault};

fn parse_with(text: &str, references: &[(&str, &str)]) -> Result<Schema, SchemaFault> {
    let dependencies: Vec<_> = references.iter().map(|(name, text)| Dependency { name, text }).collect();
    Schema::parse(Format::Protobuf, text, &dependencies)
}

fn parse(text: &str) -> Schema {
    parse_with(text, &[]).unwrap_or_else(|fault| panic!("{fault} in\n{text}"))
}

fn proto3(declarations: &str) -> Schema {
    parse(&format!("syntax = 'proto3'; {declarations}"))
}

fn serialized(schema: &Schema) -> String {
    schema.protobuf().unwrap().serialized()
}
