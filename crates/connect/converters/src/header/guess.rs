//! The schemas of the values in a header, and the common type of the elements of an array or a map.
//!
//! Where Java has a schema of an array or a map without the schema of its elements, the whole value has no schema here.

use std::collections::HashMap;
use std::mem::{Discriminant, discriminant};

use klamm_connect_api::{Logical, Schema, SchemaAndValue, SchemaBuilder, Type, Value};

use crate::logical::{DAY_MS, is_scalar_of, time_of_day};

/// Each can be converted to those after it.
const NUMBERS: [Type; 6] = [Type::Int8, Type::Int16, Type::Int32, Type::Int64, Type::Float32, Type::Float64];

/// The schemas of scalars, built once.
pub(super) struct Schemas {
    plain: Vec<Schema>,
    /// Date, time and timestamp.
    temporal: [Schema; 3],
}

impl Schemas {
    pub fn new() -> Schemas {
        Schemas {
            plain: [Type::String, Type::Boolean, Type::Bytes]
                .into_iter()
                .chain(NUMBERS)
                .map(Schema::required)
                .collect(),
            temporal: [Logical::Date, Logical::Time, Logical::Timestamp]
                .map(|it| SchemaBuilder::logical(it).build()),
        }
    }

    pub fn scalar(&self, value: Value) -> SchemaAndValue {
        let schema = match &value {
            Value::Decimal(number) => Some(SchemaBuilder::decimal(number.scale()).build()),
            _ => self.plain.iter().find(|schema| is_scalar_of(&schema.kind, &value)).cloned(),
        };
        SchemaAndValue { schema, value }
    }

    pub fn temporal(&self, logical: Logical, millis: i64) -> SchemaAndValue {
        let schema = self.temporal.iter().find(|schema| schema.logical() == Some(logical)).cloned();
        SchemaAndValue { schema, value: temporal(logical, millis) }
    }
}

/// A timestamp if the type cannot hold the instant.
fn temporal(logical: Logical, millis: i64) -> Value {
    match (logical, i32::try_from(millis / DAY_MS), i32::try_from(millis)) {
        (Logical::Date, Ok(days), _) if millis % DAY_MS == 0 => Value::Date(days),
        (Logical::Time, _, Ok(millis)) => Value::Time(millis),
        _ => Value::Timestamp(millis),
    }
}

/// The elements of an array, or the keys or values of a map.
#[derive(Default)]
pub(super) struct Elements {
    values: Vec<Value>,
    common: Common,
}

#[derive(Default)]
enum Common {
    /// There are only nulls.
    #[default]
    Unknown,
    Schema(Schema),
    /// Arrays, or maps. The schema is that of the last one.
    Nested(Discriminant<Value>, Option<Schema>),
    Mixed,
}

impl Elements {
    pub fn push(&mut self, SchemaAndValue { schema, value }: SchemaAndValue) {
        let is_nested = matches!(value, Value::Array(_) | Value::Map(_));
        let variant = discriminant(&value);
        self.common = match (std::mem::take(&mut self.common), schema) {
            (common, _) if value.is_null() => common,
            (Common::Unknown, schema) if is_nested => Common::Nested(variant, schema),
            (Common::Nested(earlier, _), schema) if earlier == variant => Common::Nested(variant, schema),
            (Common::Unknown, Some(schema)) => Common::Schema(schema),
            (Common::Schema(earlier), Some(schema)) => {
                wider(earlier, schema).map_or(Common::Mixed, Common::Schema)
            }
            _ => Common::Mixed,
        };
        self.values.push(value);
    }

    /// `None` if an element cannot be converted to the common type.
    pub fn into_array(self) -> Option<SchemaAndValue> {
        let values =
            self.values.into_iter().map(|value| self.common.convert(value)).collect::<Option<_>>()?;
        Some(SchemaAndValue {
            schema: self.common.schema().map(Type::Array).map(Schema::required),
            value: Value::Array(values),
        })
    }

    /// These are the keys. The values are converted only if the keys have a common type.
    pub fn into_map(self, values: Elements) -> Option<SchemaAndValue> {
        let of_values = if matches!(self.common, Common::Mixed) { Common::Mixed } else { values.common };
        let mut entries = Vec::new();
        for (key, value) in unique(self.values.into_iter().zip(values.values).collect()) {
            entries.push((self.common.convert(key)?, of_values.convert(value)?));
        }
        let kind = self.common.schema().zip(of_values.schema()).map(|(keys, values)| Type::Map(keys, values));
        Some(SchemaAndValue { schema: kind.map(Schema::required), value: Value::Map(unique(entries)) })
    }
}

impl Common {
    fn schema(self) -> Option<Schema> {
        match self {
            Common::Schema(schema) => Some(schema),
            Common::Nested(_, schema) => schema,
            Common::Unknown | Common::Mixed => None,
        }
    }

    /// Guessed schemas are required, so null fits none of them.
    fn convert(&self, value: Value) -> Option<Value> {
        match self {
            Common::Unknown | Common::Mixed => Some(value),
            _ if value.is_null() => None,
            Common::Nested(..) => Some(value),
            Common::Schema(schema) => convert(schema, value),
        }
    }
}

/// Of two schemas with the same type, the later one wins.
fn wider(earlier: Schema, later: Schema) -> Option<Schema> {
    if earlier.kind == later.kind {
        return Some(later);
    }
    let rank = |schema: &Schema| NUMBERS.iter().position(|kind| *kind == schema.kind);
    Some(if rank(&earlier)? > rank(&later)? { earlier } else { later })
}

fn convert(schema: &Schema, value: Value) -> Option<Value> {
    Some(match (schema.logical(), &schema.kind, value.as_millis(), value.as_i64()) {
        (Some(logical), _, Some(millis), _) => temporal(logical, millis),
        (None, _, Some(_), _) => return None,
        (Some(Logical::Date), _, _, Some(days)) => Value::Date(days as i32),
        (Some(Logical::Time), _, _, Some(millis)) => Value::Time(time_of_day(millis).ok()?),
        (Some(Logical::Timestamp), _, _, Some(millis)) => Value::Timestamp(millis),
        (_, Type::Int16, _, Some(number)) => Value::Int16(number as i16),
        (_, Type::Int32, _, Some(number)) => Value::Int32(number as i32),
        (_, Type::Int64, _, Some(number)) => Value::Int64(number),
        (_, Type::Float32, _, Some(number)) => Value::Float32(number as f64 as f32),
        (_, Type::Float64, _, Some(number)) => Value::Float64(number as f64),
        (_, Type::Float64, ..) if let Value::Float32(number) = value => Value::Float64(number.into()),
        _ => value,
    })
}

/// A repeated key keeps its first place and its last value. Keys are compared by their text, which can be hashed.
fn unique(entries: Vec<(Value, Value)>) -> Vec<(Value, Value)> {
    let mut kept = Vec::<(Value, Value)>::new();
    let mut places = HashMap::new();
    for (key, value) in entries {
        let identity = key.as_millis().map_or_else(|| format!("{key:?}"), |millis| millis.to_string());
        match *places.entry(identity).or_insert(kept.len()) {
            place if place < kept.len() => kept[place].1 = value,
            _ => kept.push((key, value)),
        }
    }
    kept
}
