//! Values of flags, for `value_parser`. The parser prints the flag and the value before each of these messages.

use std::time::Duration;

use chrono::{DateTime, Local, NaiveDate, NaiveDateTime, NaiveTime, Utc};
use clap::builder::{PossibleValuesParser, TypedValueParser};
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

/// `500ms`, `30s`, `1h30m`, `1.5d`, `2w`
pub fn duration(text: &str) -> Result<Duration, String> {
    let millis = sum(text, |unit| match unit {
        "ms" => Some(1),
        "s" | "sec" => Some(1000),
        "m" | "min" => Some(60_000),
        "h" => Some(3_600_000),
        "d" => Some(86_400_000),
        "w" => Some(604_800_000),
        "" if text.trim() == "0" => Some(0),
        _ => None,
    });
    let expected = "expected a duration with a unit, such as 500ms, 30s, 1h30m or 7d";
    millis.map(Duration::from_millis).ok_or_else(|| expected.to_owned())
}

/// Bytes. `kB`, `MB` and so on are powers of 1,000; `KiB`, `MiB`, `K`, `M` and so on are powers of 1,024.
pub fn size(text: &str) -> Result<u64, String> {
    let bytes = sum(text, |unit| {
        let power = unit.chars().next().and_then(|prefix| "kmgtp".find(prefix)).map_or(0, |at| at + 1);
        match &unit[power.min(1)..] {
            "" | "ib" => Some(1024_u64.pow(power as u32)),
            "b" => Some(1000_u64.pow(power as u32)),
            _ => None,
        }
    });
    bytes.ok_or_else(|| "expected a size such as 4096, 10MB or 1.5GiB".to_owned())
}

/// Adds numbers with units. The sum fits into an `i64`.
fn sum(text: &str, factor: impl Fn(&str) -> Option<u64>) -> Option<u64> {
    let is_numeric = |c: char| c.is_ascii_digit() || c == '.';
    let text = text.trim().to_ascii_lowercase();
    let (mut rest, mut sum) = (text.as_str(), 0_u64);
    loop {
        let (number, after) = rest.split_at(rest.find(|c| !is_numeric(c)).unwrap_or(rest.len()));
        let (unit, after) = after.split_at(after.find(is_numeric).unwrap_or(after.len()));
        let factor = factor(unit.trim())?;
        sum = sum.checked_add(match number.parse::<u64>() {
            Ok(whole) => whole.checked_mul(factor)?,
            Err(_) => (number.parse::<f64>().ok()? * factor as f64).round() as u64,
        })?;
        if after.is_empty() {
            return i64::try_from(sum).is_ok().then_some(sum);
        }
        rest = after;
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
    fn durations_need_a_unit() {
        let millis = ["0", "500ms", " 1h 30m", "1.5S"].map(|text| duration(text).unwrap().as_millis());
        assert_eq!(millis, [0, 500, 5_400_000, 1500]);
        for wrong in ["", "5", "s", "-1s", "1h30", "1y", "1..2s", "99999999999999999999d"] {
            assert!(duration(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn sizes_are_decimal_or_binary() {
        let sizes = ["7", "7B", "10 MB", "1.5KiB", "1g"].map(|text| size(text).unwrap());
        assert_eq!(sizes, [7, 7, 10_000_000, 1536, 1 << 30]);
        for wrong in ["", "MB", "-1", "1é", "1XB", "9999999PB"] {
            assert!(size(wrong).is_err(), "{wrong}");
        }
    }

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
