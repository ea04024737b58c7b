//! Values and their schemas: how decimals and times are stored, and messages for values that do not fit.

use klamm_base::calendar::DAY_MS;
use klamm_connect_api::{Decimal, Failure, Field, Logical, Schema, SchemaBuilder, Type, Value};

/// Returns the bytes or the integer that represent a value of a logical type (Kafka: `fromLogical`).
///
/// Java has one class for dates, times and timestamps, so each of them is accepted for the others if it is in
/// their range.
pub(crate) fn stored(schema: &Schema, value: &Value) -> Result<Value, Failure> {
    match (schema.logical(), value, value.as_millis()) {
        (Some(Logical::Decimal), Value::Decimal(number), _) => stored_decimal(schema, number),
        (Some(Logical::Date), _, Some(millis)) if millis % DAY_MS == 0 => {
            Ok(Value::Int32((millis / DAY_MS) as i32))
        }
        (Some(Logical::Date), _, Some(_)) => Err(Failure::bad_record("a Date must not have a time of day")),
        (Some(Logical::Time), _, Some(millis)) => time_of_day(millis).map(Value::Int32),
        (Some(Logical::Timestamp), _, Some(millis)) => Ok(Value::Int64(millis)),
        _ => Err(mismatch(schema, value)),
    }
}

/// Only the unscaled number is stored, so its scale must be that of the schema.
fn stored_decimal(schema: &Schema, number: &Decimal) -> Result<Value, Failure> {
    let schema_scale = scale(schema)?;
    if schema_scale != number.scale() {
        return Err(Failure::bad_record(format!(
            "the schema of a Decimal has the scale {schema_scale}, and its value has the scale {}",
            number.scale()
        )));
    }
    Ok(Value::Bytes(number.to_bytes().into()))
}

/// The inverse of [`stored`] (Kafka: `toLogical`). A value whose schema has no logical type stays as it is.
pub(crate) fn restored(schema: &Schema, stored: Value) -> Result<Value, Failure> {
    match (schema.logical(), stored) {
        (None, value) => Ok(value),
        (Some(Logical::Decimal), Value::Bytes(bytes)) => decimal(schema, &bytes),
        (Some(Logical::Date), Value::Int32(days)) => Ok(Value::Date(days)),
        (Some(Logical::Time), Value::Int32(millis)) => time_of_day(millis.into()).map(Value::Time),
        (Some(Logical::Timestamp), Value::Int64(millis)) => Ok(Value::Timestamp(millis)),
        (_, other) => Err(mismatch(schema, &other)),
    }
}

/// Makes a decimal from its unscaled number in two's complement, and the scale of `schema`.
pub(crate) fn decimal(schema: &Schema, unscaled: &[u8]) -> Result<Value, Failure> {
    let number = Decimal::from_bytes(unscaled, scale(schema)?);
    number.map(Value::Decimal).ok_or_else(|| Failure::bad_record("a Decimal must have from 1 to 65536 bytes"))
}

pub(crate) fn scale(schema: &SchemaBuilder) -> Result<i32, Failure> {
    let scale = schema.parameter("scale").and_then(|text| text.parse().ok());
    scale
        .ok_or_else(|| Failure::bad_record("the schema of a Decimal needs an integer as its parameter scale"))
}

/// Checks the range of a `Time`, which includes the midnight at the end of the day.
pub(crate) fn time_of_day(millis: i64) -> Result<i32, Failure> {
    match millis {
        0..=DAY_MS => Ok(millis as i32),
        _ => Err(Failure::bad_record(format!("a Time must be from 0 to {DAY_MS} milliseconds"))),
    }
}

pub(crate) fn is_decimal(schema: &Schema) -> bool {
    schema.logical() == Some(Logical::Decimal)
}

/// Whether the value has this type, and the type has no parts.
pub(crate) fn is_scalar_of(kind: &Type, value: &Value) -> bool {
    matches!(
        (kind, value),
        (Type::Boolean, Value::Boolean(_))
            | (Type::Int8, Value::Int8(_))
            | (Type::Int16, Value::Int16(_))
            | (Type::Int32, Value::Int32(_))
            | (Type::Int64, Value::Int64(_))
            | (Type::Float32, Value::Float32(_))
            | (Type::Float64, Value::Float64(_))
            | (Type::String, Value::String(_))
            | (Type::Bytes, Value::Bytes(_))
    )
}

/// Maximum number of values that may be decoded from an input of this size. Some values take no bytes, such
/// as defaults and empty records, so without a limit a short input could need any amount of memory.
pub(crate) fn values_max(bytes: usize) -> usize {
    bytes.saturating_mul(8).saturating_add(200_000)
}

/// Number of values in a value, including itself.
pub(crate) fn count_values(value: &Value) -> usize {
    let nested: usize = match value {
        Value::Array(values) => values.iter().map(count_values).sum(),
        Value::Struct(fields) => fields.values().iter().map(count_values).sum(),
        Value::Map(entries) => {
            entries.iter().map(|(key, value)| count_values(key) + count_values(value)).sum()
        }
        _ => 0,
    };
    1 + nested
}

/// The failure for a value that does not have the type of its schema.
#[cold]
pub(crate) fn mismatch(schema: &Schema, value: &Value) -> Failure {
    Failure::bad_record(format!("{} used instead of {}", value.type_name(), schema.type_name()))
}

/// Adds the name of the field to a failure that was caused by its value or its schema.
#[cold]
pub(crate) fn in_field(failure: Failure, field: &Field) -> Failure {
    failure.context(format_args!("field {}", field.name))
}

/// Gives a decimal the scale of its schema, which sinks rely on. It never rounds.
pub(crate) fn rescaled(schema: &Schema, number: &Decimal) -> Result<Value, Failure> {
    let scale = scale(schema)?;
    let unfit = || Failure::bad_record(format!("the decimal does not fit the scale {scale} of its schema"));
    number.with_scale(scale).map(Value::Decimal).ok_or_else(unfit)
}
