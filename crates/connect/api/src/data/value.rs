//! Keys, values and headers of records.

use std::sync::Arc;

use bytes::Bytes;

use super::{Decimal, Field, Schema};

/// A value of any type.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum Value {
    #[default]
    Null,
    Boolean(bool),
    Int8(i8),
    Int16(i16),
    Int32(i32),
    Int64(i64),
    Float32(f32),
    Float64(f64),
    String(Arc<str>),
    Bytes(Bytes),
    Array(Vec<Value>),
    /// Entries with different keys, in the order in which they are written.
    Map(Vec<(Value, Value)>),
    Struct(Struct),
    Decimal(Decimal),
    /// Days since 1970.
    Date(i32),
    /// Milliseconds since midnight.
    Time(i32),
    /// Milliseconds since 1970.
    Timestamp(i64),
}

impl Value {
    pub fn is_null(&self) -> bool {
        matches!(self, Value::Null)
    }

    pub fn as_str(&self) -> Option<&str> {
        match self {
            Value::String(text) => Some(text),
            _ => None,
        }
    }

    /// The value of an integer of any size.
    pub fn as_i64(&self) -> Option<i64> {
        match *self {
            Value::Int8(number) => Some(number.into()),
            Value::Int16(number) => Some(number.into()),
            Value::Int32(number) => Some(number.into()),
            Value::Int64(number) => Some(number),
            _ => None,
        }
    }

    /// A date, time or timestamp as milliseconds since 1970, as Java holds all three.
    pub fn as_millis(&self) -> Option<i64> {
        match *self {
            Value::Date(days) => Some(i64::from(days) * 86_400_000),
            Value::Time(millis) => Some(millis.into()),
            Value::Timestamp(millis) => Some(millis),
            _ => None,
        }
    }

    /// A field of a struct, or the entry of a map with this string as its key.
    pub fn get(&self, name: &str) -> Option<&Value> {
        match self {
            Value::Struct(fields) => fields.get(name),
            Value::Map(entries) => {
                entries.iter().find(|(key, _)| key.as_str() == Some(name)).map(|entry| &entry.1)
            }
            _ => None,
        }
    }

    /// Takes the field of [`Value::get_without_default`], and leaves null in its place. It is null if there is none.
    #[must_use]
    pub fn take_field(&mut self, name: &str) -> Value {
        let field = match self {
            Value::Struct(fields) => {
                fields.schema().index_of(name).map(|index| &mut fields.values_mut()[index])
            }
            Value::Map(entries) => {
                entries.iter_mut().find(|(key, _)| key.as_str() == Some(name)).map(|(_, value)| value)
            }
            _ => None,
        };
        field.map(std::mem::take).unwrap_or_default()
    }

    /// Like [`Value::get`], but a field that is null stays null even if it has a default.
    pub fn get_without_default(&self, name: &str) -> Option<&Value> {
        match self {
            Value::Struct(fields) => fields.get_without_default(name),
            other => other.get(name),
        }
    }
}

macro_rules! value_from {
    ($($from:ty => $variant:ident),*) => {$(
        impl From<$from> for Value {
            fn from(value: $from) -> Value {
                Value::$variant(value.into())
            }
        }
    )*};
}

value_from!(bool => Boolean, i8 => Int8, i16 => Int16, i32 => Int32, i64 => Int64, f32 => Float32, f64 => Float64);
value_from!(&str => String, String => String, Arc<str> => String, Bytes => Bytes, Struct => Struct, Decimal => Decimal);

impl<T: Into<Value>> From<Option<T>> for Value {
    fn from(value: Option<T>) -> Value {
        value.map_or(Value::Null, Into::into)
    }
}

/// A value for each field of a schema.
#[derive(Clone, Debug, PartialEq)]
pub struct Struct {
    schema: Schema,
    values: Vec<Value>,
}

impl Struct {
    /// `values` are in the order of the fields. Their types are not checked; see [`Schema::validate`].
    ///
    /// # Panics
    /// If the number of values differs from that of the fields.
    pub fn new(schema: Schema, values: Vec<Value>) -> Struct {
        assert_eq!(values.len(), schema.fields().len(), "values and fields of the struct {:?}", schema.name);
        Struct { schema, values }
    }

    pub fn schema(&self) -> &Schema {
        &self.schema
    }

    /// The values in the order of the fields, without defaults.
    pub fn values(&self) -> &[Value] {
        &self.values
    }

    pub fn values_mut(&mut self) -> &mut [Value] {
        &mut self.values
    }

    pub fn into_values(self) -> Vec<Value> {
        self.values
    }

    /// Each field with its value, without defaults.
    pub fn iter(&self) -> impl Iterator<Item = (&Field, &Value)> {
        self.schema.fields().iter().zip(&self.values)
    }

    /// The value of a field; `None` without such a field.
    pub fn get_without_default(&self, name: &str) -> Option<&Value> {
        self.values.get(self.schema.index_of(name)?)
    }

    /// The value of a field, or the field's default instead of null; `None` without such a field.
    pub fn get(&self, name: &str) -> Option<&Value> {
        let (field, value) = self.iter().find(|(field, _)| *field.name == *name)?;
        match &field.schema.default {
            Some(default) if value.is_null() => Some(default),
            _ => Some(value),
        }
    }
}

/// A value, and its schema if it has one.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SchemaAndValue {
    pub schema: Option<Schema>,
    pub value: Value,
}

impl SchemaAndValue {
    /// A missing key, or the value of a tombstone.
    pub const NULL: SchemaAndValue = SchemaAndValue { schema: None, value: Value::Null };

    pub fn new(schema: &Schema, value: impl Into<Value>) -> SchemaAndValue {
        SchemaAndValue { schema: Some(schema.clone()), value: value.into() }
    }

    pub fn schemaless(value: impl Into<Value>) -> SchemaAndValue {
        SchemaAndValue { schema: None, value: value.into() }
    }
}
