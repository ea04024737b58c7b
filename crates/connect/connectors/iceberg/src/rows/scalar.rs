//! One value for a column of a primitive type. It is converted only if the result means exactly the same.

use iceberg::spec::PrimitiveType;
use klamm_base::base64;
use klamm_connect_api::data::{Meaning, TimeUnit};
use klamm_connect_api::{Decimal, Schema, SchemaAndValue, Value};
use klamm_connect_converters::json::{self, DecimalFormat};
use klamm_time::iso;

use super::cell::Cell;

const NANOS_PER_DAY: i128 = 86_400 * 1_000_000_000;
/// Iceberg does not define infinite timestamps. DuckDB uses this number and its negation, as does the S3 sink.
const INFINITY: i64 = i64::MAX;
/// Beyond this, a float may be the rounded form of another integer.
const EXACT_FLOAT_MAX: f64 = (1_u64 << 53) as f64;

/// Appends the cell of a value that is not null; `None` if it does not fit.
#[inline]
pub fn encode(
    column: &PrimitiveType,
    value: &Value,
    schema: Option<&Schema>,
    out: &mut Vec<u8>,
) -> Option<()> {
    let meaning = || schema.and_then(Meaning::of);
    let cell = match column {
        PrimitiveType::String => match value {
            Value::String(text) => Cell::Bytes(text.as_bytes()),
            _ => return text(value, schema).map(|text| Cell::Bytes(&text).write(out)),
        },
        PrimitiveType::Long => Cell::Integer(integer(value)?),
        PrimitiveType::Int => Cell::Integer(i32::try_from(integer(value)?).ok()?.into()),
        PrimitiveType::Double => Cell::Float(double(value)?),
        PrimitiveType::Float => Cell::Float(float(value)?.into()),
        PrimitiveType::Boolean => Cell::Integer(boolean(value)?.into()),
        PrimitiveType::Decimal { precision, scale } => {
            let number = decimal(value)?.with_scale(*scale as i32)?;
            Cell::Decimal(number.unscaled().filter(|_| number.precision() <= *precision as usize)?)
        }
        PrimitiveType::Date => Cell::Integer(date(value, meaning())?.into()),
        PrimitiveType::Time => Cell::Integer(in_unit(time_nanos(value, meaning())?, 1000)?),
        PrimitiveType::Timestamp => Cell::Integer(timestamp(value, meaning(), false, 1000)?),
        PrimitiveType::Timestamptz => Cell::Integer(timestamp(value, meaning(), true, 1000)?),
        PrimitiveType::TimestampNs => Cell::Integer(timestamp(value, meaning(), false, 1)?),
        PrimitiveType::TimestamptzNs => Cell::Integer(timestamp(value, meaning(), true, 1)?),
        PrimitiveType::Uuid | PrimitiveType::Fixed(_) | PrimitiveType::Binary => {
            return bytes(column, value, out);
        }
    };
    cell.write(out);
    Some(())
}

fn boolean(value: &Value) -> Option<bool> {
    match value {
        Value::Boolean(flag) => Some(*flag),
        Value::String(text) => text.to_ascii_lowercase().parse().ok(),
        // Parquet has no empty groups, so the column of a struct without fields says whether there is one.
        Value::Struct(fields) if fields.values().is_empty() => Some(true),
        _ => None,
    }
}

#[inline]
fn integer(value: &Value) -> Option<i64> {
    value.as_i64().or_else(|| decimal(value)?.with_scale(0)?.unscaled()?.try_into().ok())
}

/// A float stands for its shortest text, which is what a JSON document had.
fn decimal(value: &Value) -> Option<Decimal> {
    match value {
        Value::Decimal(number) => Some(number.clone()),
        Value::Float32(number) => Decimal::parse(&number.to_string()),
        Value::Float64(number) if number.abs() <= EXACT_FLOAT_MAX => Decimal::parse(&number.to_string()),
        Value::String(text) => Decimal::parse(text),
        Value::Struct(_) => Meaning::decimal(value),
        _ => Some(Decimal::new(value.as_i64()?.into(), 0)),
    }
}

/// Whether the shortest text of a float has the value of `exact`.
fn reads_as(text: &str, exact: &Decimal) -> bool {
    Decimal::parse(text).and_then(|number| number.with_scale(exact.scale())).as_ref() == Some(exact)
}

#[inline]
fn double(value: &Value) -> Option<f64> {
    match value {
        Value::Float64(number) => Some(*number),
        Value::Float32(number) => Some((*number).into()),
        Value::String(text) if matches!(&**text, "NaN" | "Infinity" | "-Infinity") => text.parse().ok(),
        _ => match value.as_i64() {
            Some(number) => Some(number as f64).filter(|float| *float as i128 == i128::from(number)),
            None => {
                let exact = decimal(value)?;
                Some(exact.to_f64()).filter(|float| reads_as(&float.to_string(), &exact))
            }
        },
    }
}

fn float(value: &Value) -> Option<f32> {
    let wide = double(value)?;
    let narrow = wide as f32;
    let is_same = wide.is_nan() || f64::from(narrow) == wide || narrow.to_string().parse() == Ok(wide);
    is_same.then_some(narrow)
}

/// Numbers become their digits, and values with parts become JSON.
fn text(value: &Value, schema: Option<&Schema>) -> Option<Vec<u8>> {
    if schema.and_then(Meaning::of) == Some(Meaning::VariableScaleDecimal) {
        return Some(Meaning::decimal(value)?.to_string().into());
    }
    let schema = match value {
        Value::Struct(fields) => Some(fields.schema()),
        Value::Array(_) | Value::Map(_) => schema,
        Value::Bytes(_) | Value::Date(_) | Value::Time(_) | Value::Timestamp(_) => return None,
        _ => return Some(value.to_string().into()),
    };
    let data = SchemaAndValue { schema: schema.cloned(), value: value.clone() };
    let options = json::Options { decimal_format: DecimalFormat::Numeric, replaces_null_with_default: false };
    let mut out = Vec::new();
    json::write_value(&mut out, &data, &options).ok().map(|()| out)
}

fn bytes(column: &PrimitiveType, value: &Value, out: &mut Vec<u8>) -> Option<()> {
    let decoded: Vec<u8>;
    let bytes: &[u8] = match value {
        Value::Bytes(bytes) => bytes,
        Value::String(text) => {
            let is_uuid = *column == PrimitiveType::Uuid;
            decoded = if is_uuid {
                uuid::Uuid::try_parse(text).ok()?.into_bytes().into()
            } else {
                base64::decode(text)?
            };
            &decoded
        }
        _ => return None,
    };
    let fits = match column {
        PrimitiveType::Uuid => bytes.len() == 16,
        PrimitiveType::Fixed(len) => bytes.len() as u64 == *len,
        _ => true,
    };
    fits.then(|| Cell::Bytes(bytes).write(out))
}

fn nanos_of(number: i64, unit: TimeUnit) -> i128 {
    let factor = match unit {
        TimeUnit::Millis => 1_000_000,
        TimeUnit::Micros => 1000,
        TimeUnit::Nanos => 1,
    };
    i128::from(number) * factor
}

/// `unit` is a number of nanoseconds.
fn in_unit(nanos: i128, unit: i128) -> Option<i64> {
    (nanos % unit == 0).then_some(nanos / unit)?.try_into().ok()
}

/// A plain number counts days, as in Apache's sink.
fn date(value: &Value, meaning: Option<Meaning>) -> Option<i32> {
    let days = match (value, meaning) {
        (Value::Date(days), _) => return Some(*days),
        (Value::String(_) | Value::Timestamp(_), _) | (_, Some(Meaning::Timestamp { .. })) => {
            in_unit(timestamp_nanos(value, meaning, false)?, NANOS_PER_DAY)?
        }
        (_, None | Some(Meaning::Date)) => value.as_i64()?,
        _ => return None,
    };
    days.try_into().ok()
}

/// A plain number counts milliseconds.
fn time_nanos(value: &Value, meaning: Option<Meaning>) -> Option<i128> {
    let nanos = match (value, meaning) {
        (Value::Time(millis), _) => nanos_of((*millis).into(), TimeUnit::Millis),
        (Value::String(text), _) => iso::parse_time_of_day_nanos(text)?,
        (_, Some(Meaning::Time(unit))) => nanos_of(value.as_i64()?, unit),
        (_, None) => nanos_of(value.as_i64()?, TimeUnit::Millis),
        _ => return None,
    };
    (0..NANOS_PER_DAY).contains(&nanos).then_some(nanos)
}

fn timestamp(value: &Value, meaning: Option<Meaning>, has_zone: bool, unit: i128) -> Option<i64> {
    match value {
        Value::Int64(number) if Meaning::is_infinite(*number) => Some(number.signum() * INFINITY),
        Value::String(text) if &**text == "infinity" => Some(INFINITY),
        Value::String(text) if &**text == "-infinity" => Some(-INFINITY),
        _ => in_unit(timestamp_nanos(value, meaning, has_zone)?, unit),
    }
}

/// A plain number counts milliseconds, and a text without an offset is in UTC.
fn timestamp_nanos(value: &Value, meaning: Option<Meaning>, has_zone: bool) -> Option<i128> {
    match (value, meaning) {
        (Value::Timestamp(_) | Value::Date(_), _) => Some(nanos_of(value.as_millis()?, TimeUnit::Millis)),
        (Value::String(text), _) => {
            // A column without a zone would lose any other offset.
            let may_have_offset = has_zone || ["Z", "+00:00", "+0000"].iter().any(|end| text.ends_with(end));
            iso::parse_nanos(text).filter(|_| may_have_offset).or_else(|| iso::parse_local_nanos(text))
        }
        (_, Some(Meaning::Timestamp { unit, .. })) => Some(nanos_of(value.as_i64()?, unit)),
        (_, Some(Meaning::Date)) => Some(i128::from(value.as_i64()?) * NANOS_PER_DAY),
        (_, None) => Some(nanos_of(value.as_i64()?, TimeUnit::Millis)),
        _ => None,
    }
}
