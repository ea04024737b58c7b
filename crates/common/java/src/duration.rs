//! Durations in the form `PnDTnHnMn.nS`, as Java's `Duration.parse` reads them.
//!
//! Each part occurs at most once, and the whole and each part may have a sign. Letters may have either case.

use std::fmt;

const NANOS_PER_SECOND: i128 = 1_000_000_000;
const NANOS_PER_MILLI: i128 = 1_000_000;

/// Why a text is no duration. It prints as Java's message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DurationFault {
    Malformed,
    /// The seconds of this part, or of the sum, exceed 64 bits.
    TooLarge {
        part: &'static str,
    },
}

impl fmt::Display for DurationFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Text cannot be parsed to a Duration")?;
        match self {
            DurationFault::Malformed => Ok(()),
            DurationFault::TooLarge { part } => write!(f, ": {part}"),
        }
    }
}

/// Milliseconds of a duration, rounded down; `None` for what Java refuses, or what does not fit.
pub fn parse_millis(text: &str) -> Option<i64> {
    let nanos = parse_nanos(text).ok()?;
    i64::try_from(nanos.div_euclid(NANOS_PER_MILLI)).ok()
}

/// Nanoseconds of a duration.
///
/// # Errors
/// Java refuses the text.
pub fn parse_nanos(text: &str) -> Result<i128, DurationFault> {
    let text = text.to_ascii_uppercase();
    let is_negative = text.starts_with('-');
    let parts = without_sign(&text).strip_prefix('P').ok_or(DurationFault::Malformed)?;
    if parts.is_empty() || parts.ends_with('T') {
        return Err(DurationFault::Malformed);
    }
    let (mut date, mut time) = parts.split_once('T').unwrap_or((parts, ""));
    let days = take_part(&mut date, 'D');
    let hours = take_part(&mut time, 'H');
    let minutes = take_part(&mut time, 'M');
    let seconds = take_part(&mut time, 'S');
    let (seconds, fraction) = seconds.split_once(['.', ',']).unwrap_or((seconds, ""));

    let has_rest = !date.is_empty() || !time.is_empty();
    let has_numbers = [days, hours, minutes, seconds].into_iter().all(is_number);
    let has_fraction = fraction.len() <= 9 && fraction.bytes().all(|byte| byte.is_ascii_digit());
    if has_rest || !has_numbers || !has_fraction {
        return Err(DurationFault::Malformed);
    }

    let sum = in_seconds(days, 86_400, "days")?
        + in_seconds(hours, 3_600, "hours")?
        + in_seconds(minutes, 60, "minutes")?
        + in_seconds(seconds, 1, "seconds")?;
    if i64::try_from(sum).is_err() {
        return Err(DurationFault::TooLarge { part: "overflow" });
    }
    let fraction: i128 = format!("{fraction:0<9}").parse().map_err(|_| DurationFault::Malformed)?;
    // A fraction has the sign of its second, also of `-0`.
    let fraction = if seconds.starts_with('-') { -fraction } else { fraction };
    let nanos = sum * NANOS_PER_SECOND + fraction;
    Ok(if is_negative { -nanos } else { nanos })
}

/// Removes the text up to `unit` from `rest`, and returns it. A part that is missing counts as 0.
fn take_part<'a>(rest: &mut &'a str, unit: char) -> &'a str {
    let Some((number, after)) = rest.split_once(unit) else { return "0" };
    *rest = after;
    number
}

fn in_seconds(number: &str, unit_seconds: i64, part: &'static str) -> Result<i128, DurationFault> {
    let seconds = number.parse::<i64>().ok().and_then(|count| count.checked_mul(unit_seconds));
    seconds.map(i128::from).ok_or(DurationFault::TooLarge { part })
}

fn without_sign(text: &str) -> &str {
    text.strip_prefix(['-', '+']).unwrap_or(text)
}

fn is_number(text: &str) -> bool {
    let digits = without_sign(text);
    !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_read_as_java_reads_them() {
        let known = [
            ("PT15S", 15_000),
            ("P2D", 172_800_000),
            ("PT10H", 36_000_000),
            ("P2DT3H4M", 183_840_000),
            ("pt1.5s", 1_500),
            ("PT-6H+3M", -21_420_000),
            ("-PT6H", -21_600_000),
            ("PT0.0009S", 0),
            ("PT-0.5S", -500),
        ];
        for (text, millis) in known {
            assert_eq!(parse_millis(text), Some(millis), "{text}");
        }
        for wrong in
            ["", "P", "PT", "P1DT", "1D", "P1H", "PT1D", "PT1M2H", "PT1.1234567891S", "P99999999999999D"]
        {
            assert_eq!(parse_millis(wrong), None, "{wrong}");
        }
    }
}
