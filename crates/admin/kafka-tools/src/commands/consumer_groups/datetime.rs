//! Points in time and durations as Kafka's tools read them: what Java's `SimpleDateFormat` takes of
//! `yyyy-MM-ddTHH:mm:ss.SSS` with a zone (Kafka: `Utils.getDateTime`), and ISO 8601 durations of days and less (Java:
//! `Duration.parse`).

use std::fmt;

use klamm_java::duration::{DurationFault, parse_nanos};
use klamm_java::time::DatePattern;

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
    // The first pattern reads a zone with minutes. The present time is not needed for years of four digits.
    let patterns = ["yyyy-MM-dd'T'HH:mm:ss.SSSXXX", "yyyy-MM-dd'T'HH:mm:ss.SSSX"].map(DatePattern::constant);
    let parsed = patterns.iter().find_map(|pattern| pattern.parse_strictly(&text, 0));
    parsed.ok_or(NoDateTime::Unparseable { text })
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
