//! Dates and times as PostgreSQL reads them, in UTC and the Gregorian calendar.

use std::fmt::{Result, Write};

use klamm_base::calendar::date_of_days;

const DAY_SECONDS: i64 = 86_400;
/// The numbers that PostgreSQL's JDBC driver, and so Debezium, uses for infinite timestamps.
const INFINITY: i64 = 9_223_372_036_825_200_000;
const NEGATIVE_INFINITY: i64 = -9_223_372_036_832_400_000;

pub fn write_date(out: &mut String, days: i64) -> Result {
    write_day(out, days, None)
}

/// A time of day or a duration. `ticks` has `digits` digits after the seconds.
pub fn write_clock(out: &mut String, ticks: i64, digits: u32) -> Result {
    let (per_second, width) = (10_u64.pow(digits), digits as usize);
    let (seconds, fraction) = (ticks.unsigned_abs() / per_second, ticks.unsigned_abs() % per_second);
    out.push_str(if ticks < 0 { "-" } else { "" });
    write!(out, "{:02}:{:02}:{:02}.{fraction:0width$}", seconds / 3600, seconds / 60 % 60, seconds % 60)
}

/// The time since 1970. `ticks` has `digits` digits after the seconds.
pub fn write_instant(out: &mut String, ticks: i64, digits: u32) -> Result {
    let per_day = DAY_SECONDS * 10_i64.pow(digits);
    match ticks {
        INFINITY.. => out.write_str("infinity"),
        ..=NEGATIVE_INFINITY => out.write_str("-infinity"),
        _ => write_day(out, ticks.div_euclid(per_day), Some((ticks.rem_euclid(per_day), digits))),
    }
}

fn write_day(out: &mut String, days: i64, time: Option<(i64, u32)>) -> Result {
    let (year, month, day) = date_of_days(days);
    write!(out, "{:04}-{month:02}-{day:02}", if year > 0 { year } else { 1 - year })?;
    if let Some((ticks, digits)) = time {
        out.push(' ');
        write_clock(out, ticks, digits)?;
    }
    out.write_str(if year > 0 { "" } else { " BC" })
}
