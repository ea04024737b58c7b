//! The value of a record as a document.
//!
//! It is the JSON of `JsonConverter`. Unless schemas are ignored, decimals become floating-point numbers, and maps that
//! cannot be objects become arrays of objects with `key` and `value`.

use klamm_connect_api::{
    Failure, Field, Logical, Schema, SchemaAndValue, SchemaBuilder, SchemaCache, Struct, Type, Value,
};
use klamm_connect_converters::json;

/// Converts values, and keeps what it has derived from their schemas.
pub struct Documents {
    has_compact_maps: bool,
    /// The schema of the documents for each schema of the records.
    schemas: SchemaCache<Schema>,
}

impl Documents {
    pub fn new(has_compact_maps: bool) -> Documents {
        Documents { has_compact_maps, schemas: SchemaCache::default() }
    }

    /// Appends one line of JSON without its end. After a failure, a part of it may have been appended.
    pub fn write(
        &mut self,
        out: &mut Vec<u8>,
        mut data: SchemaAndValue,
        ignores_schema: bool,
    ) -> Result<(), Failure> {
        if !ignores_schema && let Some(schema) = data.schema.as_ref() {
            let target =
                self.schemas.get_or_derive(schema, || Ok(document_schema(schema, self.has_compact_maps)))?;
            data = SchemaAndValue::new(target, convert(data.value, schema, target));
        }
        json::write_value(out, &data, &json::Options::default())
    }
}

/// The schema of the documents for a schema of records. It is the same schema if the values need no change. A
/// changed one has no default: [`convert`] inserts it.
fn document_schema(schema: &Schema, has_compact_maps: bool) -> Schema {
    let nested = |schema| document_schema(schema, has_compact_maps);
    let kind = match &schema.kind {
        _ if schema.logical() == Some(Logical::Decimal) => Type::Float64,
        Type::Array(element) => Type::Array(nested(element)),
        Type::Map(key, value) if has_compact_maps && key.kind == Type::String => {
            Type::Map(key.clone(), nested(value))
        }
        Type::Map(key, value) => {
            let entry =
                Type::Struct(vec![Field::new("key", nested(key)), Field::new("value", nested(value))]);
            Type::Array(Schema::required(entry))
        }
        Type::Struct(fields) => {
            let converted = fields.iter().map(|field| Field::new(field.name.clone(), nested(&field.schema)));
            Type::Struct(converted.collect())
        }
        other => other.clone(),
    };
    if kind == schema.kind {
        return schema.clone();
    }
    SchemaBuilder { is_optional: schema.is_optional, ..SchemaBuilder::new(kind) }.build()
}

/// Converts a value of the schema `from` to its [`document_schema`] `to`. A value that does not fit `from` is
/// returned as it is, and the JSON writer refuses it.
fn convert(value: Value, from: &Schema, to: &Schema) -> Value {
    if from == to {
        return value;
    }
    let value = if value.is_null() { from.default.clone().unwrap_or_default() } else { value };
    match (value, &from.kind, &to.kind) {
        (Value::Decimal(number), _, Type::Float64) => Value::Float64(number.to_f64()),
        (Value::Array(values), Type::Array(from), Type::Array(to)) => {
            Value::Array(values.into_iter().map(|value| convert(value, from, to)).collect())
        }
        (Value::Map(entries), Type::Map(_, from), Type::Map(_, to)) => {
            Value::Map(entries.into_iter().map(|(key, value)| (key, convert(value, from, to))).collect())
        }
        (Value::Map(entries), Type::Map(key_schema, value_schema), Type::Array(entry_schema)) => {
            let mut structs = Vec::with_capacity(entries.len());
            for (key, value) in entries {
                let mut schemas = [key_schema, value_schema].into_iter();
                structs.push(convert_fields(vec![key, value], &mut schemas, entry_schema));
            }
            Value::Array(structs)
        }
        (Value::Struct(values), Type::Struct(fields), _) if values.schema() == from => {
            convert_fields(values.into_values(), &mut fields.iter().map(|field| &field.schema), to)
        }
        (value, ..) => value,
    }
}

/// Makes a struct of the schema `to`. `from` has the schema of each of the values.
fn convert_fields(values: Vec<Value>, from: &mut dyn Iterator<Item = &Schema>, to: &Schema) -> Value {
    let sources = values.into_iter().zip(from);
    let converted =
        sources.zip(to.fields()).map(|((value, schema), field)| convert(value, schema, &field.schema));
    Struct::new(to.clone(), converted.collect()).into()
}
