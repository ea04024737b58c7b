//! The time of a record, which selects its folder and ends objects.

use klamm_connect_api::{Failure, Record, Settings, Value};
use klamm_time::DatePattern;

use crate::settings::{EXTRACTOR, TIME_FIELD};

/// The present time for `DatePattern::parse`. It only matters for years of two digits, which are not used
/// here.
const UNUSED_NOW_MS: i64 = 0;

/// Where the time of a record comes from (`timestamp.extractor`).
pub enum Times {
    /// The clock of the worker.
    Clock,
    /// The timestamp of the record.
    Timestamp,
    /// A field of the value: its path, and the pattern for a text without its fraction of a second.
    Field(String, DatePattern),
}

impl Times {
    /// # Errors
    /// None with valid settings.
    pub fn new(settings: &Settings) -> Result<Times, Failure> {
        Ok(match settings.text(&EXTRACTOR).to_ascii_lowercase().as_str() {
            "record" => Times::Timestamp,
            "recordfield" => Times::Field(
                settings.text(&TIME_FIELD).to_owned(),
                DatePattern::constant("yyyy-MM-dd'T'HH:mm:ssXXX"),
            ),
            _ => Times::Clock,
        })
    }

    /// # Errors
    /// A bad record, if it has no time.
    pub fn of(&self, record: &Record, clock_ms: i64) -> Result<i64, Failure> {
        match self {
            Times::Clock => Ok(clock_ms),
            Times::Timestamp => {
                record.timestamp_ms.ok_or_else(|| Failure::bad_record("the record has no timestamp"))
            }
            Times::Field(path, pattern) => {
                let field = path.split('.').try_fold(&record.value.value, Value::get);
                let time = match field {
                    Some(Value::String(text)) => parse(text, pattern),
                    Some(value) => value.as_millis().or_else(|| value.as_i64()),
                    None => None,
                };
                time.ok_or_else(|| {
                    Failure::bad_record(format!(
                        "the field {path} must have a timestamp, milliseconds since 1970, or a text such as 2024-01-31T10:00:00.000Z"
                    ))
                })
            }
        }
    }
}

/// Parses a time in ISO 8601. Its fraction of a second is optional and can have any length, which a pattern
/// cannot express. So the fraction is cut out, and added afterwards.
fn parse(text: &str, pattern: &DatePattern) -> Option<i64> {
    let Some((whole, rest)) = text.split_once('.') else { return pattern.parse(text, UNUSED_NOW_MS) };
    let digits = rest.bytes().take_while(u8::is_ascii_digit).count();
    let (fraction, zone) = rest.split_at(digits);
    // This cuts the fraction to three digits, or pads it with zeros on the right.
    let millis: i64 = format!("{fraction:0<3.3}").parse().ok()?;
    let whole_ms = pattern.parse(&[whole, zone].concat(), UNUSED_NOW_MS)?;
    whole_ms.checked_add(millis)
}
