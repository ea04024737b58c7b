//! The duration in `by_duration:`, a value of the settings that reset offsets.

use klamm_java::duration::{DurationFault, parse_nanos};

/// The duration in milliseconds; `None` if it is malformed or negative.
pub fn iso_duration_ms(text: &str) -> Option<i64> {
    match parse_nanos(text) {
        Ok(nanos @ 0..) => Some(i64::try_from(nanos / 1_000_000).unwrap_or(i64::MAX)),
        // Java refuses these, but the stored settings of a group may have one.
        Err(DurationFault::TooLarge { .. }) if !text.contains('-') => Some(i64::MAX),
        Ok(_) | Err(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::iso_duration_ms;

    #[test]
    fn parts_are_added() {
        assert_eq!(iso_duration_ms("P1DT2H3M4.5S"), Some(93_784_500));
        assert_eq!(iso_duration_ms("PT1,5S"), Some(1_500));
        assert_eq!(iso_duration_ms("pt0.0019s"), Some(1));
        assert_eq!(iso_duration_ms("P99999999999999999999D"), Some(i64::MAX));
        for malformed in ["", "P", "PT", "P1DT", "PT-1S", "P1H", "PT1S2M", "PT.5S"] {
            assert_eq!(iso_duration_ms(malformed), None, "{malformed}");
        }
    }
}
