//! The time of a record, which selects its folder and ends objects.

use klamm_connect_api::{Failure, Record, Schema, Settings, Value};
use klamm_connect_transforms::times::{millis_of, parse_iso};

use crate::field;
use crate::settings::{EXTRACTOR, TIME_FIELD};

/// Where the time of a record comes from (`timestamp.extractor`).
pub enum Times {
    /// The clock of the worker.
    Clock,
    /// The timestamp of the record.
    Timestamp,
    /// The field of the value with this path.
    Field(String),
}

impl Times {
    pub fn new(settings: &Settings) -> Times {
        match settings.text(&EXTRACTOR).to_ascii_lowercase().as_str() {
            "record" => Times::Timestamp,
            "recordfield" => Times::Field(settings.text(&TIME_FIELD).to_owned()),
            _ => Times::Clock,
        }
    }

    /// # Errors
    /// A bad record, if it has no time.
    pub fn of(&self, record: &Record, clock_ms: i64) -> Result<i64, Failure> {
        match self {
            Times::Clock => Ok(clock_ms),
            Times::Timestamp => {
                record.timestamp_ms.ok_or_else(|| Failure::bad_record("the record has no timestamp"))
            }
            Times::Field(path) => {
                let time =
                    field::find(&record.value.value, path).and_then(|(schema, value)| millis(schema, value));
                time.ok_or_else(|| {
                    Failure::bad_record(format!(
                        "the field {path} must have a timestamp, milliseconds since 1970, or a text such as 2024-01-31T10:00:00.000Z"
                    ))
                })
            }
        }
    }
}

fn millis(schema: Option<&Schema>, value: &Value) -> Option<i64> {
    match value {
        Value::String(text) => text.parse().ok().and_then(plausible).or_else(|| parse_iso(text)),
        Value::Float64(number) => plausible(*number as i64),
        Value::Decimal(number) => plausible(number.to_f64() as i64),
        _ => millis_of(schema, value),
    }
}

/// Accepts the milliseconds from September 2001 to 2286, which have 13 digits. Other texts and fractions are
/// more likely seconds, or dates such as 20240131.
fn plausible(millis: i64) -> Option<i64> {
    (1_000_000_000_000..10_000_000_000_000).contains(&millis).then_some(millis)
}
