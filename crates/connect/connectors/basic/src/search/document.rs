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
        if let Some(schema) = data.schema.as_ref().filter(|_| !ignores_schema) {
            let target =
                self.schemas.get_or_derive(schema, || Ok(document_schema(schema, self.has_compact_maps)))?;
            data = SchemaAndValue::new(target, convert(data.value, schema, target));
        }
        json::write_value(out, &data, &json::Options::default())
    }
}

/// The schema itself if its values need no change. A changed one has no default: [`convert`] inserts it.
fn document_schema(schema: &Schema, has_compact_maps: bool) -> Schema {
    let of = |schema| document_schema(schema, has_compact_maps);
    let kind = match &schema.kind {
        _ if schema.logical() == Some(Logical::Decimal) => Type::Float64,
        Type::Array(element) => Type::Array(of(element)),
        Type::Map(key, value) if has_compact_maps && key.kind == Type::String => {
            Type::Map(key.clone(), of(value))
        }
        Type::Map(key, value) => Type::Array(Schema::required(Type::Struct(vec![
            Field::new("key", of(key)),
            Field::new("value", of(value)),
        ]))),
        Type::Struct(fields) => {
            Type::Struct(fields.iter().map(|it| Field::new(it.name.clone(), of(&it.schema))).collect())
        }
        other => other.clone(),
    };
    match kind == schema.kind {
        true => schema.clone(),
        false => SchemaBuilder { is_optional: schema.is_optional, ..SchemaBuilder::new(kind) }.build(),
    }
}

/// A value that does not fit `from` is returned as it is, and the JSON writer refuses it.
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
        (Value::Map(entries), Type::Map(keys, values), Type::Array(entry)) => {
            let entry_of =
                |(key, value)| convert_fields(vec![key, value], &mut [keys, values].into_iter(), entry);
            Value::Array(entries.into_iter().map(entry_of).collect())
        }
        (Value::Struct(values), Type::Struct(fields), _) if values.schema() == from => {
            convert_fields(values.into_values(), &mut fields.iter().map(|field| &field.schema), to)
        }
        (value, ..) => value,
    }
}

fn convert_fields(values: Vec<Value>, from: &mut dyn Iterator<Item = &Schema>, to: &Schema) -> Value {
    let converted = values.into_iter().zip(from).zip(to.fields());
    Struct::new(to.clone(), converted.map(|((value, from), to)| convert(value, from, &to.schema)).collect())
        .into()
}
