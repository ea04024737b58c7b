//! The cast of one value to another type. A cast to an integer drops the fraction, as in Java.

use klamm_base::base64;
use klamm_base::calendar::DAY_MS;
use klamm_connect_api::{Failure, Type, Value};
use klamm_java::java_trim;
use klamm_java::time::DatePattern;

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
/// A bad record, if the value's type or text has no such cast, or if a number is too large for the target.
pub fn cast(value: &Value, target: &Type, has_schema: bool) -> Result<Value, Failure> {
    if !is_in_range(value, target) {
        let message = format!("this {} is out of range for {}", value.type_name(), target.name());
        return Err(Failure::bad_record(message).remedy("cast it to a larger type"));
    }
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

/// Whether the target can hold a number of this size. Java drops the highest bits, or takes the largest value.
fn is_in_range(value: &Value, target: &Type) -> bool {
    let maximum = match (target, value) {
        (Type::Int8, _) => i128::from(i8::MAX),
        (Type::Int16, _) => i128::from(i16::MAX),
        (Type::Int32, _) => i128::from(i32::MAX),
        (Type::Int64, _) => i128::from(i64::MAX),
        (Type::Float32, Value::Float64(number)) => return (*number as f32).is_finite() == number.is_finite(),
        _ => return true,
    };
    let whole = match *value {
        Value::Float32(number) if number.is_nan() => return false,
        Value::Float64(number) if number.is_nan() => return false,
        Value::Float32(number) => number as i128,
        Value::Float64(number) => number as i128,
        Value::Decimal(ref number) => {
            // Lost bits make a difference of at least 2^64, and rounding one of a few thousand.
            let low = number.wrapping_i64();
            if (number.to_f64() - low as f64).abs() > i64::MAX as f64 {
                return false;
            }
            i128::from(low)
        }
        Value::Date(number) | Value::Time(number) => i128::from(number),
        Value::Timestamp(millis) => i128::from(millis),
        _ => value.as_i64().map_or(0, i128::from),
    };
    (-maximum - 1..=maximum).contains(&whole)
}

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

fn cast_float(number: f64, target: &Type) -> Value {
    match target {
        Type::Float32 => Value::Float32(number as f32),
        Type::Float64 => Value::Float64(number),
        _ => cast_integer(number as i64, target),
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
        (Value::Time(_), Some(millis)) if millis < DAY_MS => DatePattern::iso_time().format(millis).into(),
        // As in Java, a timestamp at midnight has only its date.
        (_, Some(millis)) if millis % DAY_MS == 0 => DatePattern::iso_date().format(millis).into(),
        (_, Some(millis)) => DatePattern::iso_timestamp().format(millis).into(),
        _ => value.to_string().into(),
    }
}
