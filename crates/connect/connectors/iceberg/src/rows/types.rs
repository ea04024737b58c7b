//! The primitive types of new columns.

use iceberg::spec::PrimitiveType;
use klamm_connect_api::data::{Meaning, TimeUnit};
use klamm_connect_api::{self as connect, Logical, Schema, Value};

/// Maximum number of digits of Iceberg's decimals.
const DIGITS_MAX: u32 = 38;

/// Apache's mapping, and real dates and times for the types of Debezium and Avro. `None` for a type with parts.
pub fn primitive_of(schema: &Schema) -> Option<PrimitiveType> {
    let number = |name: &str| schema.parameter(name).and_then(|text| text.parse::<i32>().ok());
    Some(match (Meaning::of(schema), schema.logical(), &schema.kind) {
        // Format version 2 has no nanoseconds.
        (Some(Meaning::Time(TimeUnit::Nanos) | Meaning::Timestamp { unit: TimeUnit::Nanos, .. }), ..) => {
            PrimitiveType::Long
        }
        (Some(Meaning::Date), ..) | (_, Some(Logical::Date), _) => PrimitiveType::Date,
        (Some(Meaning::Time(_)), ..) | (_, Some(Logical::Time), _) => PrimitiveType::Time,
        (Some(Meaning::Timestamp { is_utc: false, .. }), ..) => PrimitiveType::Timestamp,
        (Some(Meaning::Timestamp { .. } | Meaning::ZonedTimestamp), ..)
        | (_, Some(Logical::Timestamp), _) => PrimitiveType::Timestamptz,
        (Some(Meaning::Json | Meaning::VariableScaleDecimal), ..) => PrimitiveType::String,
        (_, Some(Logical::Decimal), _) => decimal(number("connect.decimal.precision"), number("scale")?),
        (.., connect::Type::Boolean) => PrimitiveType::Boolean,
        (.., connect::Type::Int8 | connect::Type::Int16 | connect::Type::Int32) => PrimitiveType::Int,
        (.., connect::Type::Int64) => PrimitiveType::Long,
        (.., connect::Type::Float32) => PrimitiveType::Float,
        (.., connect::Type::Float64) => PrimitiveType::Double,
        (.., connect::Type::String) if schema.name.as_deref() == Some("uuid") => PrimitiveType::Uuid,
        (.., connect::Type::String) => PrimitiveType::String,
        (.., connect::Type::Bytes) => PrimitiveType::Binary,
        (.., connect::Type::Struct(fields)) if fields.is_empty() => PrimitiveType::Boolean,
        (.., connect::Type::Struct(_) | connect::Type::Array(_) | connect::Type::Map(..)) => return None,
    })
}

/// Decimals that can have too many digits become texts.
fn decimal(precision: Option<i32>, scale: i32) -> PrimitiveType {
    /// Confluent's Avro schemas give this precision to a decimal that has none.
    const UNKNOWN: i32 = 64;
    let digits = precision.filter(|digits| *digits != UNKNOWN).unwrap_or(0).max(scale);
    if digits > DIGITS_MAX as i32 {
        return PrimitiveType::String;
    }
    PrimitiveType::Decimal { precision: DIGITS_MAX, scale: scale.max(0) as u32 }
}

/// The type for a value without a schema.
pub fn inferred(value: &Value) -> Option<PrimitiveType> {
    Some(match value {
        Value::Boolean(_) => PrimitiveType::Boolean,
        Value::Int8(_) | Value::Int16(_) | Value::Int32(_) | Value::Int64(_) => PrimitiveType::Long,
        Value::Float32(_) | Value::Float64(_) => PrimitiveType::Double,
        Value::String(_) => PrimitiveType::String,
        Value::Bytes(_) => PrimitiveType::Binary,
        Value::Decimal(number) => decimal(number.precision().try_into().ok(), number.scale()),
        Value::Date(_) => PrimitiveType::Date,
        Value::Time(_) => PrimitiveType::Time,
        Value::Timestamp(_) => PrimitiveType::Timestamptz,
        Value::Null | Value::Array(_) | Value::Map(_) | Value::Struct(_) => return None,
    })
}
