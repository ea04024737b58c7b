//! Whether a value fits a schema (Kafka: `ConnectSchema.validateValue`).

use super::{Logical, Schema, Type, Value};
use crate::failure::Failure;

impl Schema {
    /// # Errors
    /// A bad record, with the path of the first field whose value has another type, or is required and missing.
    pub fn validate(&self, value: &Value) -> Result<(), Failure> {
        match (&self.kind, value) {
            (_, Value::Null) if self.is_optional => Ok(()),
            (_, Value::Null) => {
                Err(Failure::bad_record(format!("null used for a required {}", self.type_name())))
            }
            _ if self.type_name() != value.type_name() => Err(Failure::bad_record(format!(
                "{} used instead of {}",
                value.type_name(),
                self.type_name()
            ))),
            (Type::Array(element), Value::Array(values)) => {
                values.iter().try_for_each(|it| element.validate(it))
            }
            (Type::Map(keys, values), Value::Map(entries)) => entries
                .iter()
                .try_for_each(|(key, value)| keys.validate(key).and_then(|()| values.validate(value))),
            (Type::Struct(_), Value::Struct(fields)) if fields.schema() != self => {
                Err(Failure::bad_record("the struct has another schema"))
            }
            (Type::Struct(_), Value::Struct(fields)) => fields
                .iter()
                .filter(|(field, value)| !value.is_null() || field.schema.default.is_none())
                .try_for_each(|(field, value)| {
                    field
                        .schema
                        .validate(value)
                        .map_err(|failure| failure.context(format!("field {}", field.name)))
                }),
            _ => Ok(()),
        }
    }

    /// The name of the logical type, or else of the stored one.
    pub fn type_name(&self) -> &'static str {
        match self.logical() {
            Some(Logical::Decimal) => "Decimal",
            Some(Logical::Date) => "Date",
            Some(Logical::Time) => "Time",
            Some(Logical::Timestamp) => "Timestamp",
            None => self.kind.name(),
        }
    }
}

impl Value {
    /// The name of the value's type, as [`Schema::type_name`] has it.
    pub fn type_name(&self) -> &'static str {
        match self {
            Value::Null => "null",
            Value::Boolean(_) => "BOOLEAN",
            Value::Int8(_) => "INT8",
            Value::Int16(_) => "INT16",
            Value::Int32(_) => "INT32",
            Value::Int64(_) => "INT64",
            Value::Float32(_) => "FLOAT32",
            Value::Float64(_) => "FLOAT64",
            Value::String(_) => "STRING",
            Value::Bytes(_) => "BYTES",
            Value::Array(_) => "ARRAY",
            Value::Map(_) => "MAP",
            Value::Struct(_) => "STRUCT",
            Value::Decimal(_) => "Decimal",
            Value::Date(_) => "Date",
            Value::Time(_) => "Time",
            Value::Timestamp(_) => "Timestamp",
        }
    }
}
