//! The cast of one value to another type, with Java's rules for numbers.

use klamm_base::base64;
use klamm_connect_api::{Failure, Type, Value};
use klamm_java::java_trim;
use klamm_java::time::{DAY_MS, DatePattern};

/// The types that values can be cast to.
pub const TARGETS: [Type; 8] = [
    Type::Int8,
    Type::Int16,
    Type::Int32,
    Type::Int64,
    Type::Float32,
    Type::Float64,
    Type::Boolean,
    Type::String,
];

/// Casts a value to one of [`TARGETS`]. Decimals, dates and times can only be cast if the value `has_schema`.
///
/// # Errors
/// A bad record, if the value's type or text has no such cast.
pub fn cast(value: &Value, target: &Type, has_schema: bool) -> Result<Value, Failure> {
    let result = match *value {
        Value::Null => Some(Value::Null),
        Value::Array(_) | Value::Map(_) | Value::Struct(_) => None,
        Value::Decimal(_) | Value::Date(_) | Value::Time(_) | Value::Timestamp(_) if !has_schema => None,
        _ if *target == Type::String => Some(text_of(value)),
        Value::String(ref text) => cast_text(text, target),
        Value::Boolean(flag) => Some(cast_integer(flag.into(), target)),
        Value::Float32(number) => Some(cast_float(number.into(), target)),
        Value::Float64(number) => Some(cast_float(number, target)),
        Value::Decimal(ref number) if matches!(target, Type::Float32 | Type::Float64) => {
            cast_text(&number.to_string(), target)
        }
        Value::Decimal(ref number) => Some(cast_integer(number.wrapping_i64(), target)),
        Value::Date(days) => Some(cast_integer(days.into(), target)),
        Value::Time(millis) => {
            let is_time_of_day = (0..=DAY_MS).contains(&i64::from(millis));
            if is_time_of_day { Some(cast_integer(millis.into(), target)) } else { None }
        }
        Value::Timestamp(millis) => Some(cast_integer(millis, target)),
        // Integers and bytes remain. Bytes can be cast only to a string.
        _ => value.as_i64().map(|number| cast_integer(number, target)),
    };
    result.ok_or_else(|| {
        Failure::bad_record(format!("cannot cast this {} to {}", value.type_name(), target.name()))
    })
}

/// Keeps the lowest bits of a number that is too large.
fn cast_integer(number: i64, target: &Type) -> Value {
    match target {
        Type::Int8 => Value::Int8(number as i8),
        Type::Int16 => Value::Int16(number as i16),
        Type::Int32 => Value::Int32(number as i32),
        Type::Float32 => Value::Float32(number as f32),
        Type::Float64 => Value::Float64(number as f64),
        Type::Boolean => Value::Boolean(number != 0),
        _ => Value::Int64(number),
    }
}

/// Java limits a float to the range of an `int` before it makes a smaller integer of it.
fn cast_float(number: f64, target: &Type) -> Value {
    match target {
        Type::Float32 => Value::Float32(number as f32),
        Type::Float64 => Value::Float64(number),
        Type::Int64 | Type::Boolean => cast_integer(number as i64, target),
        _ => cast_integer(i64::from(number as i32), target),
    }
}

/// Returns `None` if the text is not a number of the target type. As a boolean, each text but "true" is
/// false.
fn cast_text(text: &str, target: &Type) -> Option<Value> {
    match target {
        Type::Int8 => text.parse().ok().map(Value::Int8),
        Type::Int16 => text.parse().ok().map(Value::Int16),
        Type::Int32 => text.parse().ok().map(Value::Int32),
        Type::Int64 => text.parse().ok().map(Value::Int64),
        Type::Float32 => float_text(text)?.parse().ok().map(Value::Float32),
        Type::Float64 => float_text(text)?.parse().ok().map(Value::Float64),
        _ => Some(Value::Boolean(text.eq_ignore_ascii_case("true"))),
    }
}

/// Returns the part of a floating-point number that Rust can parse, or `None` if Java refuses the text.
///
/// Java accepts spaces and a suffix for the type, but only one spelling of `NaN` and `Infinity`.
fn float_text(text: &str) -> Option<&str> {
    let text = java_trim(text);
    match text.strip_prefix(['+', '-']).unwrap_or(text) {
        "NaN" | "Infinity" => Some(text),
        unsigned if unsigned.starts_with(char::is_alphabetic) => None,
        _ => Some(text.strip_suffix(['f', 'F', 'd', 'D']).unwrap_or(text)),
    }
}

/// Casts a value to a string.
fn text_of(value: &Value) -> Value {
    match (value, value.as_millis()) {
        (Value::String(_), _) => value.clone(),
        (Value::Bytes(bytes), _) => base64::encode(bytes).into(),
        // The value selects the form, not the schema. So everything before 1970 is a time of day.
        (_, Some(millis)) if millis < DAY_MS => DatePattern::iso_time().format(millis).into(),
        (_, Some(millis)) if millis % DAY_MS == 0 => DatePattern::iso_date().format(millis).into(),
        (_, Some(millis)) => DatePattern::iso_timestamp().format(millis).into(),
        _ => value.to_string().into(),
    }
}
