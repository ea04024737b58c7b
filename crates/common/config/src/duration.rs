//! Durations in the form `PnDTnHnMn.nS`, as Java's `Duration.parse` reads them.

/// The duration in milliseconds; `None` if it is malformed or has a negative part.
pub fn iso_duration_ms(text: &str) -> Option<i64> {
    let text = text.to_ascii_lowercase();
    let rest = text.strip_prefix('+').unwrap_or(&text).strip_prefix('p')?;
    let (days, mut time) = rest.split_once('t').unwrap_or((rest, ""));
    // It needs at least one part, and a `T` only stands before a part.
    if rest.is_empty() || rest.ends_with('t') {
        return None;
    }
    let mut ms = if days.is_empty() { 0 } else { count(days.strip_suffix('d')?, 86_400_000)? };
    for (unit, unit_ms) in [('h', 3_600_000), ('m', 60_000)] {
        if let Some((number, rest)) = time.split_once(unit) {
            (ms, time) = (ms.saturating_add(count(number, unit_ms)?), rest);
        }
    }
    if time.is_empty() {
        return Some(ms);
    }
    let seconds = time.strip_suffix('s')?;
    let (whole, fraction) = seconds.split_once('.').unwrap_or((seconds, ""));
    if fraction.len() > 9 || !fraction.bytes().all(|b| b.is_ascii_digit()) {
        return None;
    }
    let fraction_ms = count(&format!("{fraction:0<3}")[..3], 1)?;
    Some(ms.saturating_add(count(whole, 1_000)?).saturating_add(fraction_ms))
}

/// A number of units in milliseconds.
fn count(text: &str, unit_ms: i64) -> Option<i64> {
    let digits = text.strip_prefix('+').unwrap_or(text);
    let is_number = !digits.is_empty() && digits.bytes().all(|b| b.is_ascii_digit());
    is_number.then(|| digits.parse().unwrap_or(i64::MAX).saturating_mul(unit_ms))
}

#[cfg(test)]
mod tests {
    use super::iso_duration_ms;

    #[test]
    fn parts_are_added() {
        assert_eq!(iso_duration_ms("P1DT2H3M4.5S"), Some(93_784_500));
        assert_eq!(iso_duration_ms("pt0.0019s"), Some(1));
        assert_eq!(iso_duration_ms("P99999999999999999999D"), Some(i64::MAX));
        for malformed in ["", "P", "PT", "P1DT", "PT-1S", "P1H", "PT1S2M", "PT.5S"] {
            assert_eq!(iso_duration_ms(malformed), None, "{malformed}");
        }
    }
}
