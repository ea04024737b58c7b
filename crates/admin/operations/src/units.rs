//! Durations, sizes and times as people type them. An error says what was expected.

use std::time::Duration;

/// `500ms`, `30s`, `1h30m`, `1.5d`, `2w`
pub fn duration(text: &str) -> Result<Duration, String> {
    if text.split(|c: char| !c.is_alphabetic()).any(|unit| unit == "M") {
        return Err("M can mean minutes or months; write 5min or 30d".to_owned());
    }
    let millis = sum(text, |unit| match unit {
        "ms" => Some(1),
        "s" | "sec" | "second" | "seconds" => Some(1000),
        "m" | "min" | "minute" | "minutes" => Some(60_000),
        "h" | "hour" | "hours" => Some(3_600_000),
        "d" | "day" | "days" => Some(86_400_000),
        "w" | "week" | "weeks" => Some(604_800_000),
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
            "" | "i" | "ib" => Some(1024_u64.pow(power as u32)),
            "b" => Some(1000_u64.pow(power as u32)),
            _ => None,
        }
    });
    // `1 000` and `1.000` are a thousand in some languages.
    let is_one_number = !text.trim_end_matches(|c: char| c.is_alphabetic() || c == ' ').trim().contains(' ');
    let has_unit = text.trim().ends_with(char::is_alphabetic);
    let is_clear = (has_unit && is_one_number) || text.trim().parse::<u64>().is_ok();
    bytes.filter(|_| is_clear).ok_or_else(|| "expected a size such as 4096, 10MB or 1.5GiB".to_owned())
}

/// Milliseconds since 1970 in UTC, as commands read them.
pub fn time_text(ms: i64) -> String {
    let text = klamm_time::iso::text(ms).replace(".000Z", "Z");
    // Commands read only years of four digits.
    if klamm_time::iso::parse_ms(&text) == Some(ms) { text } else { ms.to_string() }
}

/// Adds numbers with units. The sum fits into an `i64`.
fn sum(text: &str, factor: impl Fn(&str) -> Option<u64>) -> Option<u64> {
    let is_numeric = |c: char| c.is_ascii_digit() || c == '.';
    let text = text.trim().to_ascii_lowercase();
    let mut rest = text.as_str();
    let mut sum = 0_u64;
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_need_a_unit() {
        let millis = ["0", "500ms", " 1h 30m", "1.5S"].map(|text| duration(text).unwrap().as_millis());
        assert_eq!(millis, [0, 500, 5_400_000, 1500]);
        for wrong in ["", "5", "s", "-1s", "1h30", "1y", "1M", "1M1d", "1..2s", "99999999999999999999d"] {
            assert!(duration(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn sizes_are_decimal_or_binary() {
        let sizes = ["7", "7B", "10 MB", "1.5KiB", "1g"].map(|text| size(text).unwrap());
        assert_eq!(sizes, [7, 7, 10_000_000, 1536, 1 << 30]);
        for wrong in ["", "MB", "-1", "1é", "1XB", "1 000", "10 000 MB", "1.000", "1,000", "9999999PB"] {
            assert!(size(wrong).is_err(), "{wrong}");
        }
    }
}
