//! Times in requests and credentials, as seconds since 1970.

use klamm_time::{DatePattern, iso};

pub fn now() -> i64 {
    klamm_time::now_ms() / 1000
}

/// The form of `x-amz-date`: `20130524T000000Z`.
pub fn stamp(seconds: i64) -> String {
    DatePattern::constant("yyyyMMdd'T'HHmmss'Z'").format(seconds.saturating_mul(1000))
}

/// Reads a time of RFC 3339, such as `2013-05-24T00:00:00.5Z`. Fractions of a second are dropped.
pub fn parse(text: &str) -> Option<i64> {
    Some(iso::parse_ms(text.trim())?.div_euclid(1000))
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
