//! Dates and times as PostgreSQL reads them, in UTC and the Gregorian calendar.

use klamm_base::calendar::date_of_days;

const DAY_SECONDS: i64 = 86_400;
/// The numbers that PostgreSQL's JDBC driver, and so Debezium, uses for infinite timestamps.
const INFINITY: i64 = 9_223_372_036_825_200_000;
const NEGATIVE_INFINITY: i64 = -9_223_372_036_832_400_000;

pub fn write_date(out: &mut String, days: i64) {
    // Debezium's infinite dates.
    match date_of_days(days) {
        (5_877_611, 6, 21) => out.push_str("infinity"),
        (-5_877_611, 6, 22) => out.push_str("-infinity"),
        date => write_day(out, date, None),
    }
}

/// A time of day or a duration. `ticks` has `digits` digits after the seconds.
pub fn write_clock(out: &mut String, ticks: i64, digits: u32) {
    let per_second = 10_i64.pow(digits);
    let seconds = (ticks / per_second).abs();
    let fraction = (ticks % per_second).abs();
    out.push_str(if ticks < 0 { "-" } else { "" });
    for (part, separator) in [(seconds / 3600, ':'), (seconds / 60 % 60, ':'), (seconds % 60, '.')] {
        write_digits(out, part, 2);
        out.push(separator);
    }
    write_digits(out, fraction, digits as usize);
}

/// The time since 1970. `ticks` has `digits` digits after the seconds.
pub fn write_instant(out: &mut String, ticks: i64, digits: u32) {
    let per_day = DAY_SECONDS * 10_i64.pow(digits);
    match ticks {
        INFINITY.. => out.push_str("infinity"),
        ..=NEGATIVE_INFINITY => out.push_str("-infinity"),
        _ => {
            write_day(out, date_of_days(ticks.div_euclid(per_day)), Some((ticks.rem_euclid(per_day), digits)))
        }
    }
}

/// A date or timestamp in ISO 8601. PostgreSQL reads no sign before a year, and has no year 0.
pub fn write_iso(out: &mut String, text: &str) {
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let is_bc = text.starts_with('-') || text.starts_with("0000-");
    let parts = if is_bc { unsigned.split_once('-') } else { None };
    match parts.and_then(|(year, rest)| Some((year.parse::<u32>().ok()?, rest))) {
        Some((year, rest)) => {
            write_digits(out, i64::from(year) + 1, 4);
            out.extend(["-", rest, " BC"]);
        }
        None => out.push_str(if is_bc { text } else { unsigned }),
    }
}

fn write_day(out: &mut String, (year, month, day): (i64, i64, i64), time: Option<(i64, u32)>) {
    write_digits(out, if year > 0 { year } else { 1 - year }, 4);
    for part in [month, day] {
        out.push('-');
        write_digits(out, part, 2);
    }
    if let Some((ticks, digits)) = time {
        out.push(' ');
        write_clock(out, ticks, digits);
    }
    out.push_str(if year > 0 { "" } else { " BC" });
}

/// A number with at least `width` digits, from 1 to 19. It is several times as fast as `write!`.
pub fn write_digits(out: &mut String, number: i64, width: usize) {
    let mut digits = [b'0'; 19];
    let mut rest = number.unsigned_abs();
    let mut start = digits.len();
    while rest > 0 {
        start -= 1;
        digits[start] += (rest % 10) as u8;
        rest /= 10;
    }
    out.push_str(if number < 0 { "-" } else { "" });
    out.extend(digits[start.min(digits.len() - width)..].iter().copied().map(char::from));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn years_with_a_sign_are_written_as_postgresql_reads_them() {
        for (given, expected) in [
            ("-0043-03-15T00:00:00Z", "0044-03-15T00:00:00Z BC"),
            ("0000-01-01Z", "0001-01-01Z BC"),
            ("+12020-01-01T00:00:00Z", "12020-01-01T00:00:00Z"),
            ("-infinity", "-infinity"),
        ] {
            let mut out = String::new();
            write_iso(&mut out, given);
            assert_eq!(out, expected);
        }
    }

    #[test]
    fn an_instant_before_1970_is_on_an_earlier_day() {
        let mut out = String::new();
        write_instant(&mut out, -999, 3);
        assert_eq!(out, "1969-12-31 23:59:59.001");
    }
}
