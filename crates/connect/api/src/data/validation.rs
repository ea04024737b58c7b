//! Whether a value fits a schema (Kafka: `ConnectSchema.validateValue`).

use super::{Logical, Schema, Struct, Type, Value};
use crate::failure::Failure;

impl Schema {
    /// # Errors
    /// A bad record, with the path of the first field whose value has another type, or is required and missing.
    pub fn validate(&self, value: &Value) -> Result<(), Failure> {
        if value.is_null() {
            if self.is_optional {
                return Ok(());
            }
            return Err(Failure::bad_record(format!("null used for a required {}", self.type_name())));
        }
        if self.type_name() != value.type_name() {
            let message = format!("{} used instead of {}", value.type_name(), self.type_name());
            return Err(Failure::bad_record(message));
        }
        match (&self.kind, value) {
            (Type::Array(element_schema), Value::Array(elements)) => {
                for element in elements {
                    element_schema.validate(element)?;
                }
            }
            (Type::Map(key_schema, value_schema), Value::Map(entries)) => {
                for (key, value) in entries {
                    key_schema.validate(key)?;
                    value_schema.validate(value)?;
                }
            }
            (Type::Struct(_), Value::Struct(fields)) => self.validate_struct(fields)?,
            _ => {}
        }
        Ok(())
    }

    fn validate_struct(&self, fields: &Struct) -> Result<(), Failure> {
        if fields.schema() != self {
            return Err(Failure::bad_record("the struct has another schema"));
        }
        for (field, value) in fields.iter() {
            let takes_default = value.is_null() && field.schema.default.is_some();
            if takes_default {
                continue;
            }
            if let Err(failure) = field.schema.validate(value) {
                return Err(failure.context(format!("field {}", field.name)));
            }
        }
        Ok(())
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
