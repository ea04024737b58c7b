//! The setting `format` of `TimestampConverter`.
//!
//! It differs from `SimpleDateFormat` where that changes a time: a field beyond its range is refused, and `S`
//! after the seconds and a point or comma is a fraction. Java reads `.123456` as 123,456 milliseconds.

use std::borrow::Cow;

use klamm_connect_api::Failure;
use klamm_java::time::DatePattern;

use crate::{date_pattern, times};

/// Number of digits of a fraction that are milliseconds.
const MILLI_DIGITS: usize = 3;

pub struct TimeFormat {
    reading: DatePattern,
    writing: DatePattern,
    /// The separator before the fraction, and the number of its earlier occurrences in a text.
    fraction: Option<(char, usize)>,
    /// The time at which the transform was created. It decides the century of years with two digits.
    now_ms: i64,
}

impl TimeFormat {
    /// # Errors
    /// A fatal failure if the pattern is invalid.
    pub fn new(pattern: &str, now_ms: i64) -> Result<TimeFormat, Failure> {
        let reading = parse_pattern(pattern)?;
        let Some(seconds) = pattern.find("s.S").or_else(|| pattern.find("s,S")) else {
            return Ok(TimeFormat { writing: reading.clone(), reading, fraction: None, now_ms });
        };
        let (before, rest) = pattern.split_at(seconds + "s.".len());
        let after = rest.trim_start_matches('S');
        let zeros = "0".repeat((rest.len() - after.len()).saturating_sub(MILLI_DIGITS));
        let writing = parse_pattern(&format!("{before}SSS{zeros}{after}"))?;
        let separator = if before.ends_with('.') { '.' } else { ',' };
        let earlier = before.matches(separator).count() - 1;
        Ok(TimeFormat { reading, writing, fraction: Some((separator, earlier)), now_ms })
    }

    pub fn format(&self, millis: i64) -> String {
        self.writing.format(millis)
    }

    /// # Errors
    /// A bad record, if the text does not match or is no real time.
    pub fn parse(&self, text: &str) -> Result<i64, Failure> {
        let text = self.with_milliseconds(text);
        if let Some(millis) = self.reading.parse_strictly(&text, self.now_ms) {
            return Ok(millis);
        }
        // Many writers of ISO 8601 leave out a fraction that is zero, which no pattern can express.
        let pattern = self.reading.text();
        if pattern.starts_with("yyyy-MM-dd")
            && let Some(millis) = times::parse_iso(&text)
        {
            return Ok(millis);
        }
        let cause = match self.reading.parse(&text, self.now_ms) {
            Some(_) => "a field is out of range for",
            None => "the value does not match",
        };
        Err(Failure::bad_record(format!("Could not parse timestamp: {cause} pattern ({pattern})")))
    }

    /// Cuts the fraction in a text to three digits, or pads it with zeros.
    fn with_milliseconds<'a>(&self, text: &'a str) -> Cow<'a, str> {
        let found = self.fraction.and_then(|(separator, earlier)| text.match_indices(separator).nth(earlier));
        let Some((position, _)) = found else { return text.into() };
        let (before, rest) = text.split_at(position + 1);
        let (digits, after) = rest.split_at(rest.bytes().take_while(u8::is_ascii_digit).count());
        match digits.len() {
            0 | MILLI_DIGITS => text.into(),
            _ => format!("{before}{digits:0<3.3}{after}").into(),
        }
    }
}

/// `Y` is the year of the week. In a pattern without a week, the year of the date is meant: with
/// `YYYY-MM-dd`, Java reads every date as the start of its year's first week.
fn parse_pattern(text: &str) -> Result<DatePattern, Failure> {
    let pattern = date_pattern::parse(text)?;
    let without_weeks = pattern.clone().translated(|letter| match letter {
        'w' => None,
        'Y' => Some('y'),
        other => Some(other),
    });
    Ok(without_weeks.unwrap_or(pattern))
}
