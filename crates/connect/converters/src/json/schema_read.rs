//! Schemas from JSON (Kafka: `JsonConverter.asConnectSchema`).

use std::cell::Cell;
use std::collections::HashSet;

use klamm_connect_api::{Failure, Field, Schema, SchemaBuilder, Type, Value};

use super::node::Node;
use super::options::Options;
use super::read::Reader;
use super::schema_text::type_name;
use super::tokens::Kind;
use crate::logical::values_max;

/// Maximum number of schemas around a schema. All stages of a task recurse over nested schemas, and the stack
/// of the task's thread must not overflow.
const SCHEMA_DEPTH_MAX: usize = 100;

const SCALARS: [Type; 9] = [
    Type::String,
    Type::Int32,
    Type::Int64,
    Type::Boolean,
    Type::Bytes,
    Type::Float64,
    Type::Float32,
    Type::Int16,
    Type::Int8,
];

/// Reads a schema, or `None` for null. Also returns the number of values that were created for the nulls and
/// missing fields in its defaults, because they take memory that the size of the text does not show.
pub(super) fn read_schema(node: Node<'_>, options: Options) -> Result<(Option<Schema>, usize), Failure> {
    if node.kind() == Kind::Null {
        return Ok((None, 0));
    }
    let implied_max = values_max(node.source().len());
    let implied_left = &Cell::new(implied_max);
    let defaults = Reader {
        replaces_null_with_default: options.replaces_null_with_default,
        keeps_written_null: false,
        implied_left,
    };
    let schema = SchemaReader { defaults, depth: 0 }.schema(node)?;
    Ok((Some(schema), implied_max - implied_left.get()))
}

#[derive(Clone, Copy)]
struct SchemaReader<'a> {
    /// Reads the default values of schemas.
    defaults: Reader<'a>,
    /// Number of schemas around the one that is read.
    depth: usize,
}

impl SchemaReader<'_> {
    fn schema(self, node: Node<'_>) -> Result<Schema, Failure> {
        if self.depth > SCHEMA_DEPTH_MAX {
            return Err(Failure::bad_record(format!(
                "the schema is nested more than {SCHEMA_DEPTH_MAX} levels deep"
            )));
        }
        let nested_reader = SchemaReader { depth: self.depth + 1, ..self };
        let kind = nested_reader.kind(node)?;
        let schema = attributes(kind, node)?.build();
        let Some(default) = node.get("default") else { return Ok(schema) };
        let default = self.defaults.value(&schema, Some(default));
        match default.map_err(|failure| failure.context("Invalid default value"))? {
            Value::Struct(_) => Err(Failure::bad_record("Invalid default value: a struct cannot have one")),
            default => Ok(schema.to_builder().with_default(default).build()),
        }
    }

    fn kind(self, node: Node<'_>) -> Result<Type, Failure> {
        let name =
            text(node, "type").ok_or_else(|| Failure::bad_record("Schema must contain 'type' field"))?;
        let part = |key: &str| match node.get(key) {
            Some(part) => self.schema(part),
            None => Err(Failure::bad_record(format!("a schema of the type {name} must contain '{key}'"))),
        };
        match name.as_str() {
            "array" => Ok(Type::Array(part("items")?)),
            "map" => Ok(Type::Map(part("keys")?, part("values")?)),
            "struct" => self.fields(node).map(Type::Struct),
            _ => {
                let scalar = SCALARS.into_iter().find(|kind| type_name(kind) == name);
                scalar.ok_or_else(|| Failure::bad_record(format!("Unknown schema type: {name:.100}")))
            }
        }
    }

    fn fields(self, node: Node<'_>) -> Result<Vec<Field>, Failure> {
        let Some(list) = node.get("fields").filter(|list| list.kind() == Kind::Array) else {
            return Err(Failure::bad_record("the schema of a struct must contain the array 'fields'"));
        };
        let mut fields = Vec::new();
        let mut names = HashSet::new();
        for field in list.children() {
            let name = text(field, "field").unwrap_or_default();
            let is_repeated = !names.insert(name.clone());
            if name.is_empty() || is_repeated {
                return Err(Failure::bad_record("each field of a struct needs its own name in 'field'"));
            }
            fields.push(Field::new(name, self.schema(field)?));
        }
        Ok(fields)
    }
}

/// Reads all attributes of a schema except its default. An attribute of a wrong type counts as missing.
fn attributes(kind: Type, node: Node<'_>) -> Result<SchemaBuilder, Failure> {
    let mut parameters = Vec::new();
    for (name, value) in node.get("parameters").map(Node::unique_members).unwrap_or_default() {
        let value =
            value.text().ok_or_else(|| Failure::bad_record("Schema parameters must have string values."))?;
        parameters.push((name.into_owned(), value.into_owned()));
    }
    let version = node.get("version").filter(|version| version.kind() == Kind::Integer);
    Ok(SchemaBuilder {
        kind,
        is_optional: node.get("optional").is_some_and(|flag| flag.kind() == Kind::True),
        default: None,
        name: text(node, "name"),
        version: version.map(|version| version.wrapping_i64() as i32),
        doc: text(node, "doc"),
        parameters,
    })
}

/// Returns the member `name` of an object, if it is a string.
fn text(node: Node<'_>, name: &str) -> Option<String> {
    Some(node.get(name)?.text()?.into_owned())
}
