//! Times in requests and credentials, as seconds since 1970.

use std::time::{SystemTime, UNIX_EPOCH};

use klamm_base::calendar::{date_of_days, days_of_date};

const DAY: i64 = 86_400;

pub fn now() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs() as i64)
}

/// The form of `x-amz-date`: `20130524T000000Z`.
pub fn stamp(seconds: i64) -> String {
    let (year, month, day) = date_of_days(seconds.div_euclid(DAY));
    let time = seconds.rem_euclid(DAY);
    format!("{year:04}{month:02}{day:02}T{:02}{:02}{:02}Z", time / 3600, time / 60 % 60, time % 60)
}

/// Reads a time of RFC 3339, such as `2013-05-24T00:00:00.5Z`. Fractions of a second are dropped.
pub fn parse(text: &str) -> Option<i64> {
    let (date, rest) = text.trim().split_once(['T', 't'])?;
    let (time, zone) = rest.split_at(rest.find(['Z', 'z', '+', '-'])?);
    let [year, month @ 1..=12, day @ 1..=31] = numbers(date, '-')?[..] else { return None };
    let [hour @ 0..24, minute @ 0..60, second @ 0..=60] = numbers(time.split('.').next()?, ':')?[..] else {
        return None;
    };
    let ahead = match (&zone[..1], numbers(&zone[1..], ':').as_deref()) {
        ("Z" | "z", _) if zone.len() == 1 => 0,
        ("+", Some([hours, minutes])) => hours * 60 + minutes,
        ("-", Some([hours, minutes])) => -(hours * 60 + minutes),
        _ => return None,
    };
    Some(days_of_date(year, month, day) * DAY + (hour * 60 + minute - ahead) * 60 + second)
}

fn numbers(text: &str, separator: char) -> Option<Vec<i64>> {
    text.split(separator).map(|digits| digits.parse::<u16>().ok().map(i64::from)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_with_fractions_and_zones_are_read() {
        for text in ["2013-05-24T01:02:03Z", "2013-05-24T03:32:03.987+02:30", "2013-05-23T23:02:03-02:00"] {
            assert_eq!(parse(text).map(stamp).as_deref(), Some("20130524T010203Z"), "{text}");
        }
        for text in ["", "2013-05-24", "2013-05-24T01:02:03", "2013-13-24T01:02:03Z", "2013-05-24T01:02Zé"] {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
