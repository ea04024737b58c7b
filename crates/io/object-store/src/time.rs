//! Times in credentials, as seconds since 1970.

use klamm_time::iso;

pub fn now() -> i64 {
    klamm_time::now_ms() / 1000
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
            assert_eq!(parse(text), Some(1_369_357_323), "{text}");
        }
        for text in ["", "2013-05-24", "2013-05-24T01:02:03", "2013-13-24T01:02:03Z", "2013-05-24T01:02Zé"] {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
