//! The usual forms of times, as milliseconds since 1970.

use klamm_connect_api::{Schema, Value};
use klamm_time::{DAY_MS, iso};

/// Reads a date, or a date and a time, in ISO 8601 or with a space instead of the `T`. A time without an
/// offset is in UTC.
pub fn parse_iso(text: &str) -> Option<i64> {
    // With a shorter year, the order of the fields would be a guess.
    if text.find('-') != Some(4) {
        return None;
    }
    iso::parse_nanos(text).or_else(|| iso::parse_local_nanos(text)).map(iso::millis_of)
}

/// Reads a time of Connect or Debezium, a text as [`parse_iso`] does, or a number of milliseconds.
pub fn millis_of(schema: Option<&Schema>, value: &Value) -> Option<i64> {
    if let Some(text) = value.as_str() {
        return parse_iso(text);
    }
    let Some(number) = value.as_i64() else { return value.as_millis() };
    schema.and_then(Unit::of_debezium).unwrap_or(Unit::Milliseconds).number_to_millis(number)
}

/// The unit of a time that is a number.
#[derive(Clone, Copy)]
pub(crate) enum Unit {
    Days,
    Seconds,
    Milliseconds,
    Microseconds,
    Nanoseconds,
}

impl Unit {
    /// Returns the unit that the name of one of Debezium's types states.
    pub fn of_debezium(schema: &Schema) -> Option<Unit> {
        match schema.name.as_deref()?.strip_prefix("io.debezium.time.")? {
            "Date" => Some(Unit::Days),
            "Time" | "Timestamp" => Some(Unit::Milliseconds),
            "MicroTime" | "MicroTimestamp" => Some(Unit::Microseconds),
            "NanoTime" | "NanoTimestamp" => Some(Unit::Nanoseconds),
            _ => None,
        }
    }

    /// Returns `None` if the result exceeds 64 bits.
    pub fn number_to_millis(self, number: i64) -> Option<i64> {
        match self {
            Unit::Days => number.checked_mul(DAY_MS),
            Unit::Seconds => number.checked_mul(1000),
            Unit::Milliseconds => Some(number),
            Unit::Microseconds => Some(number / 1000),
            Unit::Nanoseconds => Some(number / 1_000_000),
        }
    }

    /// Returns `None` if the result exceeds 64 bits.
    pub fn millis_to_number(self, millis: i64) -> Option<i64> {
        match self {
            Unit::Days => Some(millis.div_euclid(DAY_MS)),
            Unit::Seconds => Some(millis / 1000),
            Unit::Milliseconds => Some(millis),
            Unit::Microseconds => millis.checked_mul(1000),
            Unit::Nanoseconds => millis.checked_mul(1_000_000),
        }
    }
}
