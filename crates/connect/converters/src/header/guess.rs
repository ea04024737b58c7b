//! The schemas of the values in a header, and the common type of the elements of an array or a map.
//!
//! Where Java has a schema of an array or a map without the schema of its elements, the whole value has no
//! schema here.

use std::collections::HashMap;
use std::mem::{Discriminant, discriminant};

use klamm_base::calendar::DAY_MS;
use klamm_connect_api::{Logical, Schema, SchemaAndValue, SchemaBuilder, Type, Value};

use crate::logical::{is_scalar_of, time_of_day};

/// The types of numbers, from narrow to wide. A number can be converted to each type after its own.
const NUMBERS: [Type; 6] = [Type::Int8, Type::Int16, Type::Int32, Type::Int64, Type::Float32, Type::Float64];

/// The schemas of scalars, built once.
pub(super) struct Schemas {
    plain: Vec<Schema>,
    /// The schemas of dates, times and timestamps.
    temporal: [Schema; 3],
}

impl Schemas {
    pub fn new() -> Schemas {
        let mut plain = Vec::from([Type::String, Type::Boolean, Type::Bytes].map(Schema::required));
        plain.extend(NUMBERS.map(Schema::required));
        let temporal_types = [Logical::Date, Logical::Time, Logical::Timestamp];
        Schemas { plain, temporal: temporal_types.map(|logical| SchemaBuilder::logical(logical).build()) }
    }

    /// Pairs a string, a boolean, bytes or a number with its schema.
    pub fn scalar(&self, value: Value) -> SchemaAndValue {
        let schema = match &value {
            Value::Decimal(number) => Some(SchemaBuilder::decimal(number.scale()).build()),
            _ => self.plain.iter().find(|schema| is_scalar_of(&schema.kind, &value)).cloned(),
        };
        SchemaAndValue { schema, value }
    }

    /// Makes a date, a time or a timestamp with its schema, from milliseconds since 1970.
    pub fn temporal(&self, logical: Logical, millis: i64) -> SchemaAndValue {
        let schema = self.temporal.iter().find(|schema| schema.logical() == Some(logical)).cloned();
        SchemaAndValue { schema, value: temporal(logical, millis) }
    }
}

/// Returns the instant as a value of the type `logical`, or as a timestamp if that type cannot hold it.
fn temporal(logical: Logical, millis: i64) -> Value {
    match logical {
        Logical::Date if millis % DAY_MS == 0 => {
            i32::try_from(millis / DAY_MS).map_or(Value::Timestamp(millis), Value::Date)
        }
        Logical::Time => i32::try_from(millis).map_or(Value::Timestamp(millis), Value::Time),
        _ => Value::Timestamp(millis),
    }
}

/// The elements of an array, or the keys or values of a map.
#[derive(Default)]
pub(super) struct Elements {
    values: Vec<Value>,
    common_type: CommonType,
}

/// The type that all elements so far have, or can be converted to.
#[derive(Default)]
enum CommonType {
    /// There are no elements yet, or only nulls.
    #[default]
    Unknown,
    Scalar(Schema),
    /// All elements are arrays, or all are maps. The schema is that of the last one.
    Nested(Discriminant<Value>, Option<Schema>),
    /// The elements have no common type.
    Mixed,
}

impl Elements {
    /// Adds an element, and widens the common type so that it includes this element.
    pub fn push(&mut self, element: SchemaAndValue) {
        let SchemaAndValue { schema, value } = element;
        let is_nested = matches!(value, Value::Array(_) | Value::Map(_));
        let variant = discriminant(&value);
        self.common_type = match (std::mem::take(&mut self.common_type), schema) {
            (unchanged, _) if value.is_null() => unchanged,
            (CommonType::Unknown, schema) if is_nested => CommonType::Nested(variant, schema),
            (CommonType::Nested(earlier, _), schema) if earlier == variant => {
                CommonType::Nested(variant, schema)
            }
            (CommonType::Unknown, Some(schema)) => CommonType::Scalar(schema),
            (CommonType::Scalar(earlier), Some(schema)) => {
                wider(earlier, schema).map_or(CommonType::Mixed, CommonType::Scalar)
            }
            _ => CommonType::Mixed,
        };
        self.values.push(value);
    }

    /// Returns `None` if an element cannot be converted to the common type.
    pub fn into_array(self) -> Option<SchemaAndValue> {
        let converted = self.values.into_iter().map(|value| self.common_type.convert(value));
        let values = converted.collect::<Option<Vec<Value>>>()?;
        let schema = self.common_type.schema().map(|element| Schema::required(Type::Array(element)));
        Some(SchemaAndValue { schema, value: Value::Array(values) })
    }

    /// Makes a map whose keys are `self`. The values are converted only if the keys have a common type.
    ///
    /// Returns `None` if a key or a value cannot be converted.
    pub fn into_map(self, values: Elements) -> Option<SchemaAndValue> {
        let key_type = self.common_type;
        let value_type = match key_type {
            CommonType::Mixed => CommonType::Mixed,
            _ => values.common_type,
        };
        let parsed = self.values.into_iter().zip(values.values).collect();
        let mut entries = Vec::new();
        for (key, value) in with_unique_keys(parsed) {
            entries.push((key_type.convert(key)?, value_type.convert(value)?));
        }
        let schema = match (key_type.schema(), value_type.schema()) {
            (Some(keys), Some(values)) => Some(Schema::required(Type::Map(keys, values))),
            _ => None,
        };
        // Keys that were different can be equal after their conversion.
        Some(SchemaAndValue { schema, value: Value::Map(with_unique_keys(entries)) })
    }
}

impl CommonType {
    fn schema(self) -> Option<Schema> {
        match self {
            CommonType::Scalar(schema) => Some(schema),
            CommonType::Nested(_, schema) => schema,
            CommonType::Unknown | CommonType::Mixed => None,
        }
    }

    /// Returns `None` if the value does not fit this type. Guessed schemas are required, so null fits none.
    fn convert(&self, value: Value) -> Option<Value> {
        match self {
            CommonType::Unknown | CommonType::Mixed => Some(value),
            _ if value.is_null() => None,
            CommonType::Nested(..) => Some(value),
            CommonType::Scalar(schema) => convert(schema, value),
        }
    }
}

/// Returns the schema that can hold the values of both, or `None` if there is none. Of two schemas with the
/// same type, it returns the later one.
fn wider(earlier: Schema, later: Schema) -> Option<Schema> {
    if earlier.kind == later.kind {
        return Some(later);
    }
    let rank = |schema: &Schema| NUMBERS.iter().position(|kind| *kind == schema.kind);
    Some(if rank(&earlier)? > rank(&later)? { earlier } else { later })
}

/// Converts a scalar to the common schema. Returns `None` if that is not possible.
fn convert(schema: &Schema, value: Value) -> Option<Value> {
    if let Some(millis) = value.as_millis() {
        let logical = schema.logical()?;
        return Some(temporal(logical, millis));
    }
    let Some(integer) = value.as_i64() else {
        return Some(match value {
            Value::Float32(number) if schema.kind == Type::Float64 => Value::Float64(number.into()),
            unchanged => unchanged,
        });
    };
    Some(match (schema.logical(), &schema.kind) {
        (Some(Logical::Date), _) => Value::Date(integer as i32),
        (Some(Logical::Time), _) => Value::Time(time_of_day(integer).ok()?),
        (Some(Logical::Timestamp), _) => Value::Timestamp(integer),
        (_, Type::Int16) => Value::Int16(integer as i16),
        (_, Type::Int32) => Value::Int32(integer as i32),
        (_, Type::Int64) => Value::Int64(integer),
        (_, Type::Float32) => Value::Float32(integer as f64 as f32),
        (_, Type::Float64) => Value::Float64(integer as f64),
        _ => value,
    })
}

/// Removes repeated keys. Such a key keeps its first position and its last value.
fn with_unique_keys(entries: Vec<(Value, Value)>) -> Vec<(Value, Value)> {
    let mut kept = Vec::<(Value, Value)>::new();
    let mut positions = HashMap::new();
    for (key, value) in entries {
        // A value cannot be hashed, so keys are compared by a text. Java has one class for dates, times and
        // timestamps, so only their instant counts.
        let key_text = match key.as_millis() {
            Some(millis) => millis.to_string(),
            None => format!("{key:?}"),
        };
        let position = *positions.entry(key_text).or_insert(kept.len());
        if position < kept.len() {
            kept[position].1 = value;
        } else {
            kept.push((key, value));
        }
    }
    kept
}
