//! One value of a column in a row. Values that the column's type does not allow are refused, because readers
//! would change them, or fail on the whole file.

use klamm_connect_api::data::Meaning;
use klamm_connect_api::{Decimal, Failure, Value};
use klamm_connect_transforms::times::parse_iso;
use klamm_schema::avro_binary::{put_bytes, put_count, put_long};
use klamm_time::DAY_MS;
use parquet::basic::TimeUnit;
use serde_core::de::IgnoredAny;

use super::leaf::{Leaf, decimal_bytes};

/// Parquet does not define infinite timestamps. DuckDB uses this number and its negation in every unit.
const INFINITY: i64 = i64::MAX;
/// Debezium's default text for a large value that an update has not changed.
const UNAVAILABLE: &str = "__debezium_unavailable_value";
const STORE_UNCHANGED: &str = "klamm.parquet.types=compatible stores such values as they are. It changes the \
    types of columns, so use it with another topics.dir";

/// Appends a value that has the type of the column's schema.
pub fn encode(leaf: Leaf, value: &Value, out: &mut Vec<u8>) -> Result<(), Failure> {
    match (leaf, value) {
        (Leaf::Presence, _) => out.push(1),
        (Leaf::Boolean, Value::Boolean(flag)) => out.push(u8::from(*flag)),
        (Leaf::Int32 | Leaf::Int64 | Leaf::Date, _) => put_long(out, integer(value)?),
        (Leaf::Float, Value::Float32(number)) => out.extend(number.to_le_bytes()),
        (Leaf::Double, Value::Float64(number)) => out.extend(number.to_le_bytes()),
        (Leaf::Text, Value::String(text)) => put_bytes(out, text.as_bytes()),
        (Leaf::Bytes, Value::Bytes(bytes)) => put_bytes(out, bytes),
        (Leaf::Json, Value::String(text)) => put_json(out, text)?,
        (Leaf::Time { unit, .. }, _) => put_long(out, time_of_day(value, unit)?),
        (Leaf::Timestamp { .. }, _) => put_long(out, timestamp(value)?),
        (Leaf::Decimal { precision, scale }, Value::Decimal(number)) => {
            put_decimal(out, number, precision, scale)?;
        }
        (Leaf::DecimalText, _) => {
            let text = decimal_text(value).ok_or_else(|| mismatch(value))?;
            put_bytes(out, text.as_bytes());
        }
        _ => return Err(mismatch(value)),
    }
    Ok(())
}

pub fn mismatch(value: &Value) -> Failure {
    Failure::bad_record(format!("the {} does not fit its schema", value.type_name()))
}

fn integer(value: &Value) -> Result<i64, Failure> {
    match *value {
        Value::Date(number) | Value::Time(number) => Ok(number.into()),
        _ => value.as_i64().ok_or_else(|| mismatch(value)),
    }
}

/// MySQL's type TIME also holds durations, which can be negative or longer than a day.
fn time_of_day(value: &Value, unit: TimeUnit) -> Result<i64, Failure> {
    let day = match unit {
        TimeUnit::MILLIS => DAY_MS,
        TimeUnit::MICROS => DAY_MS * 1000,
        TimeUnit::NANOS => DAY_MS * 1_000_000,
    };
    let time = integer(value)?;
    if (0..=day).contains(&time) {
        return Ok(time);
    }
    let failure = Failure::bad_record("a time in Parquet must be from 00:00 to 24:00");
    let is_of_debezium = !matches!(value, Value::Time(_));
    Err(if is_of_debezium { failure.remedy(STORE_UNCHANGED) } else { failure })
}

fn timestamp(value: &Value) -> Result<i64, Failure> {
    match value {
        Value::Int64(time) if Meaning::is_infinite(*time) => Ok(time.signum() * INFINITY),
        Value::Int64(time) | Value::Timestamp(time) => Ok(*time),
        Value::String(text) => zoned_micros(text).ok_or_else(|| {
            Failure::bad_record(
                "the text is not an ISO 8601 time with whole microseconds and a year of four digits",
            )
            .remedy(STORE_UNCHANGED)
        }),
        _ => Err(mismatch(value)),
    }
}

fn zoned_micros(text: &str) -> Option<i64> {
    match text {
        "infinity" => return Some(INFINITY),
        "-infinity" => return Some(-INFINITY),
        _ => {}
    }
    // The fraction is read separately, because `parse_iso` keeps only milliseconds.
    let (seconds, rest) = text.split_once('.').unwrap_or((text, ""));
    let (fraction, zone) = rest.split_at(rest.bytes().take_while(u8::is_ascii_digit).count());
    let fraction = fraction.trim_end_matches('0');
    if fraction.len() > 6 {
        return None;
    }
    let micros: i64 = format!("{fraction:0<6}").parse().ok()?;
    parse_iso(&format!("{seconds}{zone}"))?.checked_mul(1000)?.checked_add(micros)
}

fn put_json(out: &mut Vec<u8>, text: &str) -> Result<(), Failure> {
    if text == UNAVAILABLE {
        put_bytes(out, format!("\"{UNAVAILABLE}\"").as_bytes());
        return Ok(());
    }
    if let Err(error) = serde_json::from_str::<IgnoredAny>(text) {
        return Err(Failure::bad_record(format!("the text is not JSON: {error}")).remedy(STORE_UNCHANGED));
    }
    put_bytes(out, text.as_bytes());
    Ok(())
}

fn put_decimal(out: &mut Vec<u8>, number: &Decimal, precision: i32, scale: i32) -> Result<(), Failure> {
    let fitting = number.with_scale(scale).filter(|number| number.precision() <= precision as usize);
    let Some(fitting) = fitting else {
        return Err(Failure::bad_record(format!(
            "the number has too many digits for DECIMAL({precision},{scale}); cast the field to a string, and use \
             another topics.dir for the new type"
        )));
    };
    let bytes = fitting.to_bytes();
    let width = decimal_bytes(precision);
    let sign_extension = if bytes[0] < 0x80 { 0 } else { 0xff };
    put_count(out, width);
    out.extend(std::iter::repeat_n(sign_extension, width - bytes.len()));
    out.extend(bytes);
    Ok(())
}

/// The text of Connect's `Decimal`, or of Debezium's `VariableScaleDecimal`.
fn decimal_text(value: &Value) -> Option<String> {
    match value {
        Value::Decimal(number) => Some(number.to_string()),
        _ => Some(Meaning::decimal(value)?.to_string()),
    }
}
