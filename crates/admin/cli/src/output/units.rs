//! Sizes, durations and times for people. JSON has the exact numbers.

use std::fmt::Display;
use std::time::Duration;

use klamm_time::local_text;

use super::cell::Cell;

/// `1.5 MB`, decimal as in the console; `-` for a negative size.
pub fn bytes(size: impl TryInto<u64>) -> Cell {
    const UNITS: [&str; 7] = ["B", "kB", "MB", "GB", "TB", "PB", "EB"];
    let Ok(size) = size.try_into() else { return Cell::absent() };
    let power = size.checked_ilog(1000).unwrap_or(0);
    let value = size as f64 / 1000_f64.powi(power as i32);
    let unit = UNITS[power as usize];
    let decimals = usize::from(power > 0 && value < 100.0);
    Cell::number(format_args!("{value:.decimals$} {unit}"))
}

/// The two largest units, such as `2d3h`, `5m` or `250ms`.
pub fn duration(duration: Duration) -> Cell {
    const UNITS: [(u128, &str); 5] =
        [(86_400_000, "d"), (3_600_000, "h"), (60_000, "m"), (1000, "s"), (1, "ms")];
    let mut rest = duration.as_millis();
    let parts = UNITS.into_iter().map(|(millis, unit)| {
        let count = rest / millis;
        rest %= millis;
        (count, unit)
    });
    let largest = parts.skip_while(|(count, _)| *count == 0).take(2).filter(|(count, _)| *count > 0);
    let text: String = largest.flat_map(|(count, unit)| [count.to_string(), unit.to_owned()]).collect();
    Cell::number(if text.is_empty() { "0s" } else { text.as_str() })
}

/// Formats milliseconds as [`duration`] does; `-` for a negative number.
pub fn millis(millis: impl TryInto<u64>) -> Cell {
    millis.try_into().ok().map(|millis| duration(Duration::from_millis(millis))).into()
}

/// Local time of milliseconds since 1970; `-` for a negative number.
pub fn time(timestamp_ms: i64) -> Cell {
    (timestamp_ms >= 0).then(|| Cell::text(local_text("yyyy-MM-dd HH:mm:ss", timestamp_ms))).into()
}

/// Local time with its offset, to show how a time was read.
pub fn exact_time(timestamp_ms: i64) -> String {
    // The pattern writes `Z` for UTC.
    local_text("yyyy-MM-dd HH:mm:ss.SSS XXX", timestamp_ms).replace('Z', "+00:00")
}

/// `1 topic`, `2 topics`
pub fn count(count: impl Display, noun: &str) -> String {
    let count = count.to_string();
    format!("{count} {noun}{}", if count == "1" { "" } else { "s" })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_the_largest_units() {
        let sizes = [-1, 0, 999, 1500, 300_000_000, i64::MAX].map(|size| bytes(size).to_string());
        assert_eq!(sizes, ["-", "0 B", "999 B", "1.5 kB", "300 MB", "9.2 EB"]);
        let durations = [-1, 0, 250, 61_500, 3_600_001, 604_800_000].map(|count| millis(count).to_string());
        assert_eq!(durations, ["-", "0s", "250ms", "1m1s", "1h", "7d"]);
    }
}
