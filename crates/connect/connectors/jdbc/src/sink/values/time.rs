//! Dates and times as PostgreSQL reads them, in UTC and the Gregorian calendar.

use klamm_base::calendar::{DAY_SECONDS, date_of_days};

/// The numbers that PostgreSQL's JDBC driver, and so Debezium, uses for infinite timestamps.
const INFINITY: i64 = 9_223_372_036_825_200_000;
const NEGATIVE_INFINITY: i64 = -9_223_372_036_832_400_000;

pub fn write_date(out: &mut String, days: i64) {
    match date_of_days(days) {
        // Debezium represents the infinite dates by these two.
        (5_877_611, 6, 21) => out.push_str("infinity"),
        (-5_877_611, 6, 22) => out.push_str("-infinity"),
        (year, month, day) => {
            write_day(out, year, month, day);
            write_era(out, year);
        }
    }
}

/// Appends a time of day or a duration. `ticks` is in the unit with `digits` digits after the seconds: 3 for
/// milliseconds.
pub fn write_clock(out: &mut String, ticks: i64, digits: u32) {
    let per_second = 10_i64.pow(digits);
    let seconds = (ticks / per_second).abs();
    let fraction = (ticks % per_second).abs();
    if ticks < 0 {
        out.push('-');
    }
    for (part, separator) in [(seconds / 3600, ':'), (seconds / 60 % 60, ':'), (seconds % 60, '.')] {
        write_digits(out, part, 2);
        out.push(separator);
    }
    write_digits(out, fraction, digits as usize);
}

/// Appends a timestamp. `ticks` is the time since 1970, in the unit with `digits` digits after the seconds.
pub fn write_instant(out: &mut String, ticks: i64, digits: u32) {
    let per_day = DAY_SECONDS * 10_i64.pow(digits);
    match ticks {
        INFINITY.. => out.push_str("infinity"),
        ..=NEGATIVE_INFINITY => out.push_str("-infinity"),
        _ => {
            let (year, month, day) = date_of_days(ticks.div_euclid(per_day));
            write_day(out, year, month, day);
            out.push(' ');
            write_clock(out, ticks.rem_euclid(per_day), digits);
            write_era(out, year);
        }
    }
}

/// Appends a date or timestamp that is given in ISO 8601. PostgreSQL reads no sign before a year, and has no
/// year 0: the years 0 and -1 are its 1 BC and 2 BC.
pub fn write_iso(out: &mut String, text: &str) {
    // Debezium's infinite dates and timestamps are beyond PostgreSQL's range.
    let text = match text.get(..11) {
        Some("+5877611-06" | "+292278994-" | "+999999999-") => "infinity",
        Some("-5877611-06" | "-292275055-" | "-292275054-" | "-999999999-") => "-infinity",
        _ => text,
    };
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let is_bc = text.starts_with('-') || text.starts_with("0000-");
    if !is_bc {
        out.push_str(unsigned);
        return;
    }
    if let Some((year, rest)) = unsigned.split_once('-')
        && let Ok(year) = year.parse::<u32>()
    {
        write_digits(out, i64::from(year) + 1, 4);
        out.extend(["-", rest, " BC"]);
    } else {
        // The text has no year, like `-infinity`.
        out.push_str(text);
    }
}

/// Appends a date. [`write_era`] must follow at the end of the value.
fn write_day(out: &mut String, year: i64, month: i64, day: i64) {
    let year_of_era = if year > 0 { year } else { 1 - year };
    write_digits(out, year_of_era, 4);
    for part in [month, day] {
        out.push('-');
        write_digits(out, part, 2);
    }
}

fn write_era(out: &mut String, year: i64) {
    if year <= 0 {
        out.push_str(" BC");
    }
}

/// Appends a number with at least `width` digits; `width` is from 1 to 19. This is several times as fast as
/// `write!`.
pub fn write_digits(out: &mut String, number: i64, width: usize) {
    let mut digits = [b'0'; 19];
    let mut rest = number.unsigned_abs();
    let mut start = digits.len();
    while rest > 0 {
        start -= 1;
        digits[start] += (rest % 10) as u8;
        rest /= 10;
    }
    if number < 0 {
        out.push('-');
    }
    // The buffer was filled with zeros, which pad the number.
    let start = start.min(digits.len() - width);
    out.extend(digits[start..].iter().copied().map(char::from));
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
