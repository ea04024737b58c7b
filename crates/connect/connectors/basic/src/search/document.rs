//! The value of a record as a document.
//!
//! It is the JSON of `JsonConverter`. Unless schemas are ignored, decimals become floating-point numbers, and maps that
//! cannot be objects become arrays of objects with `key` and `value`. Readable types are described in `types`.

use klamm_connect_api::plugin::Warnings;
use klamm_connect_api::{
    Failure, Field, Logical, Schema, SchemaAndValue, SchemaBuilder, SchemaCache, Struct, Type, Value,
};
use klamm_connect_converters::json;

use super::options::{Options, Types};
use super::types::{Meaning, is_misread};

/// Converts values, and keeps what it has derived from their schemas.
pub struct Documents {
    has_compact_maps: bool,
    /// The schema of the documents for each schema of the records, for both forms of types.
    original: SchemaCache<Schema>,
    readable: SchemaCache<Schema>,
    /// `None` if the user has chosen the form of types.
    warnings: Option<Warnings>,
}

impl Documents {
    pub fn new(options: &Options, warnings: Warnings) -> Documents {
        Documents {
            has_compact_maps: options.has_compact_maps,
            original: SchemaCache::default(),
            readable: SchemaCache::default(),
            warnings: options.types.is_none().then_some(warnings),
        }
    }

    /// Appends one line of JSON without its end. After a failure, a part of it may have been appended.
    pub fn write(
        &mut self,
        out: &mut Vec<u8>,
        mut data: SchemaAndValue,
        types: Types,
        ignores_schema: bool,
    ) -> Result<(), Failure> {
        let is_readable = types == Types::Readable;
        if let Some(schema) = data.schema.as_ref() {
            let schemas = if is_readable { &mut self.readable } else { &mut self.original };
            let target = schemas.get_or_derive(schema, || {
                if !is_readable && let Some(warnings) = &self.warnings {
                    warn_about_types(schema, warnings);
                }
                Ok(document_schema(schema, types, self.has_compact_maps))
            })?;
            if is_readable || !ignores_schema {
                data = SchemaAndValue::new(target, convert(data.value, schema, target));
            }
        }
        let decimal_format =
            if is_readable { json::DecimalFormat::Numeric } else { json::DecimalFormat::Base64 };
        json::write_value(out, &data, &json::Options { decimal_format, replaces_null_with_default: false })
    }
}

fn warn_about_types(schema: &Schema, warnings: &Warnings) {
    let Some(field) = schema.fields().iter().find(|field| is_misread(&field.schema)) else { return };
    let message = format!(
        "the field {} is written as by the original connector, so dates and times are plain numbers, and decimals \
         are rounded or encoded. Set klamm.document.types=readable for a new index, or original to keep these forms",
        field.name
    );
    warnings.set("types", message);
}

/// The schema of the documents for a schema of records. It is the same schema if the values need no change.
fn document_schema(schema: &Schema, types: Types, has_compact_maps: bool) -> Schema {
    if types == Types::Readable
        && let Some(meaning) = Meaning::of(schema)
    {
        let readable = match meaning {
            Meaning::Decimal | Meaning::TimestampText => return schema.clone(),
            // A decimal that is written as a number has the scale of its value.
            Meaning::VariableDecimal => SchemaBuilder::decimal(0),
            _ => SchemaBuilder::new(Type::String),
        };
        return SchemaBuilder { is_optional: schema.is_optional, ..readable }.build();
    }
    let nested = |schema| document_schema(schema, types, has_compact_maps);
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
    if to.kind != Type::Float64
        && let Some(meaning) = Meaning::of(from)
    {
        return meaning.readable(value);
    }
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
