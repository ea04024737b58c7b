//! The time of a record, which selects its folder and ends objects.

use klamm_connect_api::{Failure, Record, Settings, Value};
use klamm_time::DatePattern;

use crate::settings::{EXTRACTOR, TIME_FIELD};

pub enum Times {
    Clock,
    Timestamp,
    /// The path of the field, and the pattern of a text without its fraction.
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
                let time =
                    path.split('.').try_fold(&record.value.value, Value::get).and_then(|value| match value {
                        Value::String(text) => parse(text, pattern),
                        _ => value.as_millis().or_else(|| value.as_i64()),
                    });
                time.ok_or_else(|| {
                    Failure::bad_record(format!(
                        "the field {path} must have a timestamp, milliseconds since 1970, or a text such as 2024-01-31T10:00:00.000Z"
                    ))
                })
            }
        }
    }
}

fn parse(text: &str, pattern: &DatePattern) -> Option<i64> {
    let Some((whole, rest)) = text.split_once('.') else { return pattern.parse(text, 0) };
    let (fraction, zone) = rest.split_at(rest.bytes().take_while(u8::is_ascii_digit).count());
    let millis: i64 = format!("{fraction:0<3.3}").parse().ok()?;
    pattern.parse(&[whole, zone].concat(), 0)?.checked_add(millis)
}
