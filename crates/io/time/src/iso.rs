//! Dates and times in ISO 8601.

use std::borrow::Cow;

use jiff::SignedDuration;
use jiff::civil::{Date, DateTime, Time};
use jiff::fmt::temporal::Pieces;
use klamm_java::time::DatePattern;

const EPOCH: DateTime = DateTime::constant(1970, 1, 1, 0, 0, 0, 0);

/// Nanoseconds since 1970 of a date and time with an offset, such as `2026-03-01T14:30:00+01:00`.
pub fn parse_nanos(text: &str) -> Option<i128> {
    // jiff's own timestamps end a day before 9999-12-31, which databases use for "never".
    let text = with_short_fraction(text);
    let pieces = Pieces::parse(&*text).ok()?;
    let offset = SignedDuration::from_secs(pieces.to_numeric_offset()?.seconds().into());
    Some(since_1970(pieces.date(), pieces.time()?) - offset.as_nanos())
}

/// Like [`parse_nanos`], in milliseconds.
pub fn parse_ms(text: &str) -> Option<i64> {
    parse_nanos(text).map(millis_of)
}

/// A date with or without a time of day, and without an offset, as nanoseconds since its clock has shown 1970.
pub fn parse_local_nanos(text: &str) -> Option<i128> {
    let (date, time) = text.split_once(['T', ' ']).unwrap_or((text, "00:00"));
    // Unlike the standard, this allows months and days of one digit.
    Some(since_1970(Date::strptime("%Y-%m-%d", date).ok()?, time_of_day(time.trim())?))
}

/// Nanoseconds since midnight of a time of day, with or without seconds.
pub fn parse_time_of_day_nanos(text: &str) -> Option<i128> {
    Some(since_1970(EPOCH.date(), time_of_day(text)?))
}

/// Rounds a result of this module down to milliseconds. Its years have four digits, so the number fits.
pub fn millis_of(nanos: i128) -> i64 {
    nanos.div_euclid(1_000_000) as i64
}

/// Milliseconds since 1970 in UTC, such as `2026-03-01T14:30:00.000Z`.
pub fn text(millis: i64) -> String {
    DatePattern::iso_timestamp().format(millis)
}

fn time_of_day(text: &str) -> Option<Time> {
    Time::strptime("%H:%M:%S%.f", &*with_short_fraction(text)).or_else(|_| Time::strptime("%H:%M", text)).ok()
}

/// Drops the digits of a fraction that are finer than nanoseconds, which jiff would refuse.
fn with_short_fraction(text: &str) -> Cow<'_, str> {
    let Some((whole, rest)) = text.split_once('.') else { return text.into() };
    let digits = rest.bytes().take_while(u8::is_ascii_digit).count();
    if digits <= 9 { text.into() } else { format!("{whole}.{}{}", &rest[..9], &rest[digits..]).into() }
}

fn since_1970(date: Date, time: Time) -> i128 {
    date.to_datetime(time).duration_since(EPOCH).as_nanos()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_needs_its_offset() {
        for given in ["2013-05-24T01:02:03Z", "2013-05-24 03:32:03.000987+02:30", "2013-05-23t23:02:03-02:00"]
        {
            assert_eq!(parse_ms(given).map(text).as_deref(), Some("2013-05-24T01:02:03.000Z"), "{given}");
        }
        assert_eq!(parse_ms("9999-12-31T23:59:59.999Z"), Some(253_402_300_799_999));
        assert_eq!(parse_ms("1969-12-31T23:59:59.999999999999Z"), Some(-1));
        for given in
            ["", "2013-05-24", "2013-05-24T01:02:03", "2013-02-30T01:02:03Z", "2013-05-24T01:02Z\u{e9}"]
        {
            assert_eq!(parse_ms(given), None, "{given}");
        }
    }

    #[test]
    fn a_local_time_may_lack_its_smaller_parts() {
        for (given, expected) in [
            ("1970-01-02", Some(86_400_000)),
            ("1970-1-1 9:30", Some(34_200_000)),
            ("1970-01-01T00:00:01.5", Some(1500)),
            ("1970-01-01T24:00", None),
            ("1970-01-01T00:00Z", None),
            ("19700101", None),
        ] {
            assert_eq!(parse_local_nanos(given).map(millis_of), expected, "{given}");
        }
        assert_eq!(parse_time_of_day_nanos("00:01"), Some(60_000_000_000));
    }
}
