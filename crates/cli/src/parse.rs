//! Values of flags, for `value_parser`. The parser prints the flag and the value before each of these messages.

use chrono::{DateTime, Local, NaiveDate, NaiveDateTime, NaiveTime, Utc};
use clap::builder::{PossibleValuesParser, TypedValueParser};
pub use klamm_operations::units::{duration, size};
use serde::de::DeserializeOwned;

/// A variant of an enum, by its name in JSON with `-` for `_`.
pub fn choice<T: DeserializeOwned + Clone + Send + Sync + 'static>(
    names: &'static [&'static str],
) -> impl TypedValueParser<Value = T> {
    PossibleValuesParser::new(names.iter().copied())
        .try_map(|name| serde_json::from_value::<T>(name.replace('-', "_").into()))
}

/// `NAME=VALUE`; the value may be empty.
pub fn pair(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((name, value)) if !name.trim().is_empty() => Ok((name.trim().to_owned(), value.to_owned())),
        _ => Err("expected NAME=VALUE".to_owned()),
    }
}

/// Milliseconds since 1970, from that number, `now`, a duration before now (`2h`, `-2h`, `2h ago`), RFC 3339, or a
/// local date, time of today, or both.
pub fn time(text: &str) -> Result<i64, String> {
    let (text, now) = (text.trim(), Utc::now().timestamp_millis());
    let ago = || duration(text.trim_start_matches('-').trim_end_matches("ago")).ok();
    let time = (text.parse().ok())
        .or_else(|| (text == "now").then_some(now))
        .or_else(|| ago().map(|ago| (now - ago.as_millis() as i64).max(0)))
        .or_else(|| DateTime::parse_from_rfc3339(text).ok().map(|time| time.timestamp_millis()))
        .or_else(|| Some(local(text)?.and_local_timezone(Local).earliest()?.timestamp_millis()));
    let expected = "expected a time such as 2026-03-01, '2026-03-01 14:30', 2026-03-01T14:30:00Z, 2h (ago), now, or \
                    milliseconds since 1970";
    time.filter(|time| *time >= 0).ok_or_else(|| expected.to_owned())
}

fn local(text: &str) -> Option<NaiveDateTime> {
    if let Some((date, time)) = text.split_once(['T', ' ']) {
        return Some(date.parse::<NaiveDate>().ok()?.and_time(time.trim().parse().ok()?));
    }
    let midnight = text.parse().map(|date: NaiveDate| date.and_time(NaiveTime::MIN));
    midnight.or_else(|_| text.parse().map(|time| Local::now().date_naive().and_time(time))).ok()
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
        assert!(time("-5").is_err() && time("2026-13-01").is_err());
    }
}
