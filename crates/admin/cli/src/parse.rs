//! Values of flags, for `value_parser`. The parser prints the flag and the value before each of these messages.

use clap::builder::{PossibleValuesParser, TypedValueParser};
pub use klamm_operations::units::{duration, size};
use klamm_record_operations::content::encode::Encoding;
use klamm_time::{DAY_MS, Zone, iso};
use serde::de::DeserializeOwned;

/// A variant of an enum, by its name in JSON with `-` for `_`.
pub fn choice<T: DeserializeOwned + Clone + Send + Sync + 'static>(
    names: &'static [&'static str],
) -> impl TypedValueParser<Value = T> {
    PossibleValuesParser::new(names.iter().copied())
        .try_map(|name| serde_json::from_value::<T>(name.replace('-', "_").into()))
}

/// How the text of a key or value becomes bytes.
pub fn encodings() -> impl TypedValueParser<Value = Encoding> {
    choice(&["text", "json", "hex", "base64", "int32", "int64"])
}

/// `NAME=VALUE`; the value may be empty.
pub fn pair(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((name, value)) if !name.trim().is_empty() => Ok((name.trim().to_owned(), value.to_owned())),
        _ => Err("expected NAME=VALUE".to_owned()),
    }
}

/// Milliseconds since 1970, from a number, `now`, a duration before now (`2h`, `-2h`, `2h ago`), RFC 3339, or a local
/// date, time of today, or both.
pub fn time(text: &str) -> Result<i64, String> {
    let text = text.trim();
    let now = klamm_time::now_ms();
    // kcat and rpk write `s@` and `@` before a time.
    let text = ["s@", "@"].iter().find_map(|start| text.strip_prefix(start)).unwrap_or(text);
    if let Ok(number @ 0..) = text.parse() {
        return since_1970(number);
    }
    let zone = Zone::system();
    let local = local(text, zone.to_local(now)).map(|local_ms| zone.to_utc(local_ms));
    if local == Some(None) {
        return Err("the clocks change at this local time; add the offset, as in 2026-10-25T02:30:00+02:00"
            .to_owned());
    }
    let ago = || duration(text.trim_start_matches('-').trim_end_matches("ago")).ok();
    let time = ((text == "now").then_some(now))
        .or_else(|| ago().map(|ago| (now - ago.as_millis() as i64).max(0)))
        .or_else(|| iso::parse_ms(text))
        .or(local.flatten());
    let expected = "expected a time such as 2026-03-01, '2026-03-01 14:30', 2026-03-01T14:30:00Z, 2h (ago), now, or \
                    milliseconds since 1970";
    time.filter(|time| *time >= 0).ok_or_else(|| expected.to_owned())
}

/// A time as [`time`] reads it, or a duration after now (`+2h`, `in 2h`). A duration must say which is meant.
pub fn past_or_future(text: &str) -> Result<i64, String> {
    let text = text.trim();
    if let Some(ahead) = text.strip_prefix('+').or(text.strip_prefix("in ")) {
        let ahead = duration(ahead).map_err(|_| "expected a duration with a unit, such as +2h".to_owned())?;
        return Ok(klamm_time::now_ms().saturating_add(ahead.as_millis() as i64));
    }
    if text.parse::<i64>().is_err() && duration(text).is_ok() {
        return Err(format!("write +{text} for a time in the future, or -{text} for one in the past"));
    }
    time(text)
}

/// The number of digits tells seconds, microseconds and nanoseconds of this century from milliseconds.
fn since_1970(number: i64) -> Result<i64, String> {
    match (number.to_string().len(), number.to_string().starts_with("20")) {
        (4 | 8 | 12 | 14, true) => {
            Err("this number may be a date; write it like 2026-03-01T14:30".to_owned())
        }
        (10, _) => Ok(number * 1000),
        (16, _) => Ok(number / 1000),
        (19, _) if number < i64::MAX => Ok(number / 1_000_000),
        _ => Ok(number),
    }
}

/// A date, a time of today, or both, in milliseconds since the local clocks have shown 1970.
fn local(text: &str, local_now_ms: i64) -> Option<i64> {
    if let Some(nanos) = iso::parse_time_of_day_nanos(text) {
        let midnight_ms = local_now_ms - local_now_ms.rem_euclid(DAY_MS);
        return Some(midnight_ms + iso::millis_of(nanos));
    }
    iso::parse_local_nanos(text).map(iso::millis_of)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_absolute_or_relative() {
        assert_eq!(time("1970-01-01T01:00:01+01:00"), Ok(1000));
        assert_eq!(time("1234"), Ok(1234));
        assert_eq!(time("2026-03-01 00:01").unwrap() - time("2026-03-01").unwrap(), 60_000);
        for ago in ["2h", "-2h", "2h ago"] {
            let earlier = time(ago).unwrap();
            assert!(time("now").unwrap() - earlier >= 7_200_000, "{ago}");
        }
        for number in ["1790000000", "s@1790000000000", "@1790000000000000", "1790000000000000000"] {
            assert_eq!(time(number), Ok(1_790_000_000_000), "{number}");
        }
        for wrong in ["-5", "2026-13-01", "2026", "20260301", "01/03/2026", "1M"] {
            assert!(time(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_duration_needs_a_direction_where_the_future_is_possible() {
        let now = time("now").unwrap();
        assert!(["+2h", "in 2h"].iter().all(|ahead| past_or_future(ahead).unwrap() >= now + 7_200_000));
        assert!(past_or_future("-2h").unwrap() < past_or_future("now").unwrap());
        assert!(past_or_future("2h").is_err() && past_or_future("+x").is_err());
    }
}
