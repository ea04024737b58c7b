//! Points in time and durations as Kafka's tools read them: what Java's `SimpleDateFormat` takes of
//! `yyyy-MM-ddTHH:mm:ss.SSS` with a zone (Kafka: `Utils.getDateTime`), and ISO 8601 durations of days and less (Java:
//! `Duration.parse`).

use std::fmt;

use klamm_base::calendar::{date_of_days, days_of_date};
use klamm_java::duration::{DurationFault, parse_nanos};

/// Java's error for an invalid time. It is printed like a `java.text.ParseException`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NoDateTime {
    NoTime,
    Unparseable { text: String },
}

impl fmt::Display for NoDateTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("java.text.ParseException: ")?;
        match self {
            NoDateTime::NoTime => {
                f.write_str("Error parsing timestamp. It does not contain a 'T' according to ISO8601 format")
            }
            NoDateTime::Unparseable { text } => write!(f, "Unparseable date: \"{text}\""),
        }
    }
}

const MINUTE_MS: i64 = 60_000;
const HOUR_MS: i64 = 60 * MINUTE_MS;
const DAY_MS: i64 = 24 * HOUR_MS;

/// ms since 1970 of `2026-11-21T10:00:00.000`, which is UTC without a zone (`Z`, `+01`, `+0100`, `+01:00`). Fields
/// may be shorter and preceded by blanks, text after the zone is ignored, and `.5` means 5 ms.
///
/// # Errors
/// [`NoDateTime`]
pub fn date_time(text: &str) -> Result<i64, NoDateTime> {
    let (_, time) = text.trim_end_matches('T').split_once('T').ok_or(NoDateTime::NoTime)?;
    let time = time.split('T').next().unwrap_or_default();
    let has_zone = time.contains(['+', '-', 'Z']);
    let text = if has_zone { text.to_owned() } else { format!("{text}Z") };
    let parsed = Fields { rest: &text }.date_time();
    parsed.ok_or(NoDateTime::Unparseable { text })
}

/// The rest of a text.
struct Fields<'a> {
    rest: &'a str,
}

impl Fields<'_> {
    fn date_time(&mut self) -> Option<i64> {
        let year = self.number()?;
        let month = self.after("-")?;
        let day = self.after("-")?;
        let hours = self.after("T")?;
        let minutes = self.after(":")?;
        let seconds = self.after(":")?;
        let ms = self.after(".")?;
        self.blanks();
        let zone = self.zone()?;
        let in_range = (0..24).contains(&hours)
            && (0..60).contains(&minutes)
            && (0..60).contains(&seconds)
            && (0..1000).contains(&ms);
        let days = if in_range { epoch_day(year, month, day)? } else { return None };
        let of_day = hours * HOUR_MS + minutes * MINUTE_MS + seconds * 1000 + ms;
        days.checked_mul(DAY_MS)?.checked_add(of_day)?.checked_sub(zone)
    }

    fn blanks(&mut self) {
        self.rest = self.rest.trim_start_matches([' ', '\t']);
    }

    /// Digits that an int holds.
    fn number(&mut self) -> Option<i64> {
        self.blanks();
        let end = self.rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(self.rest.len());
        let (digits, rest) = self.rest.split_at(end);
        self.rest = rest;
        digits.parse::<i32>().ok().map(i64::from)
    }

    fn after(&mut self, separator: &str) -> Option<i64> {
        self.rest = self.rest.strip_prefix(separator)?;
        self.number()
    }

    /// Distance from UTC in ms. With a colon, minutes are read too; otherwise only hours are, and the rest is ignored.
    fn zone(&mut self) -> Option<i64> {
        let sign = match self.rest.bytes().next()? {
            b'Z' => return Some(0),
            b'+' => 1,
            b'-' => -1,
            _ => return None,
        };
        let digit = |at: usize| {
            self.rest.as_bytes().get(at).filter(|b| b.is_ascii_digit()).map(|b| i64::from(b - b'0'))
        };
        let hours = digit(1)? * 10 + digit(2)?;
        if hours > 23 {
            return None;
        }
        let minutes = match (self.rest.as_bytes().get(3), digit(4), digit(5)) {
            (Some(b':'), Some(tens), Some(ones)) if tens * 10 + ones < 60 => tens * 10 + ones,
            _ => 0,
        };
        Some(sign * (hours * HOUR_MS + minutes * MINUTE_MS))
    }
}

/// Days since 1970 of a day that exists: Julian until 4 October 1582, Gregorian from 15 October on.
fn epoch_day(year: i64, month: i64, day: i64) -> Option<i64> {
    let date = (year, month, day);
    let is_gregorian = date >= (1582, 10, 15);
    if !is_gregorian && date > (1582, 10, 4) {
        return None;
    }
    if year < 1 || !(1..=12).contains(&month) {
        return None;
    }
    // Both calendars agree in the third century, and the Julian one repeats itself every four years.
    let (year, later_days) = match is_gregorian {
        true => (year, 0),
        false => (204 + year % 4, (year / 4 - 51) * (4 * 365 + 1)),
    };
    let days = days_of_date(year, month, day);
    (date_of_days(days) == (year, month, day)).then_some(days + later_days)
}

/// Why a text is not a duration, or the time is out of range. It prints as Java's messages do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoDuration {
    Text(DurationFault),
    BeyondTime,
    BeyondMillis,
}

impl fmt::Display for NoDuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            NoDuration::Text(fault) => fault.fmt(f),
            NoDuration::BeyondTime => f.write_str("Instant exceeds minimum or maximum instant"),
            NoDuration::BeyondMillis => f.write_str("long overflow"),
        }
    }
}

/// The first and the last second that Java's `Instant` supports.
const INSTANT_SECONDS: std::ops::RangeInclusive<i128> = -31_557_014_167_219_200..=31_556_889_864_403_199;
const SECOND_NANOS: i128 = 1_000_000_000;

/// ms since 1970 of `now_ms` less a duration such as `P1DT2H` or `-PT0.5S`.
///
/// # Errors
/// [`NoDuration`]
pub fn before(now_ms: i64, duration: &str) -> Result<i64, NoDuration> {
    let nanos = parse_nanos(duration).map_err(NoDuration::Text)?;
    let then = i128::from(now_ms) * 1_000_000 - nanos;
    if !INSTANT_SECONDS.contains(&then.div_euclid(SECOND_NANOS)) {
        return Err(NoDuration::BeyondTime);
    }
    i64::try_from(then.div_euclid(1_000_000)).map_err(|_| NoDuration::BeyondMillis)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Results of Kafka: text, tab, ms or message.
    fn rows(data: &str) -> impl Iterator<Item = (&str, &str)> {
        data.lines().map(|line| line.rsplit_once('\t').expect("a tab"))
    }

    #[test]
    fn points_in_time() {
        let data = include_str!("../../../tests/data/java-datetimes.txt");
        assert!(data.lines().count() > 50);
        for (text, expected) in rows(data) {
            let ours = date_time(text).map_or_else(|fault| fault.to_string(), |ms| ms.to_string());
            assert_eq!(ours, expected, "{text}");
        }
    }

    #[test]
    fn durations() {
        let data = include_str!("../../../tests/data/java-durations.txt");
        assert!(data.lines().count() > 40);
        for (text, expected) in rows(data) {
            let ours = before(1_763_723_645_000, text);
            let ours = ours.map_or_else(|fault| fault.to_string(), |ms| ms.to_string());
            assert_eq!(ours, expected, "{text}");
        }
    }
}
