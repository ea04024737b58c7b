//! The logical types of Connect and Debezium, in forms that a search engine understands.

use std::fmt::Write;

use klamm_base::calendar::{DAY_SECONDS, date_of_days};
use klamm_connect_api::{Decimal, Logical, Schema, Type, Value};

const MILLIS: u32 = 3;
const MICROS: u32 = 6;
const NANOS: u32 = 9;
/// Debezium writes `infinity` as a time in or after this year, or as the largest number.
const INFINITE_YEAR: i64 = 5_877_611;

/// What a value means. The numbers are the digits of the fraction of a second in its unit.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Meaning {
    Date,
    Time(u32),
    Timestamp(u32),
    /// A date as a text that ends with `Z`.
    DateText,
    TimestampText,
    Decimal,
    /// A struct with the fields `scale` and `value`.
    VariableDecimal,
}

impl Meaning {
    pub fn of(schema: &Schema) -> Option<Meaning> {
        if let Some(logical) = schema.logical() {
            return Some(match logical {
                Logical::Date => Meaning::Date,
                Logical::Time => Meaning::Time(MILLIS),
                Logical::Timestamp => Meaning::Timestamp(MILLIS),
                Logical::Decimal => Meaning::Decimal,
            });
        }
        Some(match schema.name.as_deref()?.strip_prefix("io.debezium.")? {
            "time.Date" => Meaning::Date,
            "time.Time" => Meaning::Time(MILLIS),
            "time.MicroTime" => Meaning::Time(MICROS),
            "time.NanoTime" => Meaning::Time(NANOS),
            "time.Timestamp" => Meaning::Timestamp(MILLIS),
            "time.MicroTimestamp" => Meaning::Timestamp(MICROS),
            "time.NanoTimestamp" => Meaning::Timestamp(NANOS),
            "time.IsoDate" => Meaning::DateText,
            "time.IsoTimestamp" | "time.ZonedTimestamp" => Meaning::TimestampText,
            "data.VariableScaleDecimal" => Meaning::VariableDecimal,
            _ => return None,
        })
    }

    /// A time as a text of ISO 8601, or a number as a decimal. Any other value is returned as it is.
    pub fn readable(self, value: Value) -> Value {
        let count = match value {
            Value::Date(days) => Some(i64::from(days)),
            _ => value.as_i64().or(value.as_millis()),
        };
        match (self, count) {
            (Meaning::Date, Some(days)) => date_text(days).into(),
            (Meaning::Time(digits), Some(count)) => time_text(count, digits).into(),
            (Meaning::Timestamp(digits), Some(count)) => timestamp_text(count, digits).into(),
            (Meaning::DateText, _) => {
                let date = value.as_str().and_then(|text| text.strip_suffix('Z')).map(Value::from);
                date.unwrap_or(value)
            }
            (Meaning::VariableDecimal, _) => variable_decimal(&value).map_or(value, Value::Decimal),
            _ => value,
        }
    }
}

/// Whether the original connectors write values of this schema so that they lose digits or their meaning.
pub fn is_misread(schema: &Schema) -> bool {
    match (Meaning::of(schema), &schema.kind) {
        (Some(Meaning::DateText | Meaning::TimestampText), _) => false,
        (Some(_), _) => schema.logical() != Some(Logical::Timestamp),
        (None, Type::Array(inner) | Type::Map(_, inner)) => is_misread(inner),
        (None, _) => schema.fields().iter().any(|field| is_misread(&field.schema)),
    }
}

pub fn variable_decimal(value: &Value) -> Option<Decimal> {
    let scale = i32::try_from(value.get("scale")?.as_i64()?).ok()?;
    let Value::Bytes(unscaled) = value.get("value")? else { return None };
    Decimal::from_bytes(unscaled, scale)
}

fn date_text(days: i64) -> String {
    let (year, month, day) = date_of_days(days);
    match year {
        0..=9999 => format!("{year:04}-{month:02}-{day:02}"),
        _ if year.abs() >= INFINITE_YEAR => infinity(year),
        _ => format!("{year:+05}-{month:02}-{day:02}"),
    }
}

/// MySQL's times can be negative, and longer than a day.
fn time_text(count: i64, digits: u32) -> String {
    let sign = if count < 0 { "-" } else { "" };
    let per_second = 10_u64.pow(digits);
    let seconds = count.unsigned_abs() / per_second;
    let fraction = count.unsigned_abs() % per_second;
    let mut text = format!("{sign}{:02}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60);
    if fraction > 0 {
        // Writing to a string cannot fail.
        let _ = write!(text, ".{fraction:0width$}", width = digits as usize);
    }
    text
}

fn timestamp_text(count: i64, digits: u32) -> String {
    let per_day = DAY_SECONDS * 10_i64.pow(digits);
    let date = date_text(count.div_euclid(per_day));
    if matches!(count, i64::MIN | i64::MAX) || date.ends_with("infinity") {
        return infinity(count);
    }
    format!("{date}T{}Z", time_text(count.rem_euclid(per_day), digits))
}

fn infinity(sign: i64) -> String {
    String::from(if sign < 0 { "-infinity" } else { "infinity" })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_become_texts() {
        for (meaning, count, expected) in [
            (Meaning::Date, 19_753, "2024-01-31"),
            (Meaning::Date, -719_162, "0001-01-01"),
            (Meaning::Time(MICROS), 86_400_000_000, "24:00:00"),
            (Meaning::Time(MILLIS), -5, "-00:00:00.005"),
            (Meaning::Timestamp(MICROS), -1, "1969-12-31T23:59:59.999999Z"),
            (Meaning::Timestamp(NANOS), i64::MIN, "-infinity"),
            (Meaning::Timestamp(MILLIS), 9_223_372_036_825_200_000, "infinity"),
        ] {
            assert_eq!(meaning.readable(Value::Int64(count)), Value::from(expected));
        }
    }
}
