//! Dates and times in SQL. Only ISO 8601 is read, because the server finds a date in almost any text.

use std::fmt::Write;

use klamm_base::calendar::{DAY_SECONDS, date_of_days, days_of_date};

use super::kind::Kind;
use crate::sink::values::fit::Unfit;

const NO_DATE: Unfit = Unfit(
    "the value is neither a text in ISO 8601 nor a logical type with a date up to the year 9999; only a column \
     of text holds infinity and other years",
);
const NO_TIME: Unfit = Unfit("the value is neither a text such as 12:30:00 nor a logical type with a time");

/// A time of day or a duration.
struct Clock<'a> {
    seconds: i64,
    /// The digits after the seconds, without zeros at their end.
    fraction: &'a str,
    /// The seconds by which it is ahead of UTC.
    offset: i64,
}

/// Returns whether the column keeps the value unchanged. `is_instant` says that an offset from UTC is only a way
/// to write the value, and no part of it.
pub fn write(out: &mut String, text: &str, kind: &Kind, is_instant: bool) -> Result<bool, Unfit> {
    out.push('\'');
    let is_kept = match kind {
        Kind::Time(digits) => write_time(out, text, *digits).ok_or(NO_TIME),
        Kind::Datetime(digits) => write_moment(out, text, *digits, is_instant).ok_or(NO_DATE),
        Kind::Timestamp(digits) => write_moment(out, text, *digits, true).ok_or(NO_DATE),
        _ => write_day(out, text).ok_or(NO_DATE),
    };
    out.push('\'');
    is_kept
}

/// Whether a text begins with a day beyond the end of its month.
pub fn has_impossible_day(text: &str) -> bool {
    parse_moment(text).is_some_and(|((year, month, day), _)| {
        month > 0 && day > 28 && date_of_days(days_of_date(year, month, day)) != (year, month, day)
    })
}

fn write_time(out: &mut String, text: &str, digits: u32) -> Option<bool> {
    let unsigned = text.strip_prefix('-').unwrap_or(text);
    let clock = parse_clock(unsigned).filter(|_| unsigned.starts_with(|it: char| it.is_ascii_digit()))?;
    out.push_str(&text[..text.len() - unsigned.len()]);
    write_clock(out, clock.seconds, clock.fraction)?;
    Some(clock.fraction.len() <= digits as usize && clock.offset == 0)
}

fn write_day(out: &mut String, text: &str) -> Option<bool> {
    let ((year, month, day), clock) = parse_moment(text)?;
    write!(out, "{year:04}-{month:02}-{day:02}").ok()?;
    Some(clock.seconds == 0 && clock.fraction.is_empty())
}

/// Writes the time in UTC, which is the zone of the session.
fn write_moment(out: &mut String, text: &str, digits: u32, is_instant: bool) -> Option<bool> {
    let ((mut year, mut month, mut day), clock) = parse_moment(text)?;
    let seconds = clock.seconds - clock.offset;
    if clock.offset != 0 {
        let days = days_of_date(year, month, day);
        if date_of_days(days) != (year, month, day) {
            return None;
        }
        (year, month, day) = date_of_days(days + seconds.div_euclid(DAY_SECONDS));
    }
    write!(out, "{year:04}-{month:02}-{day:02} ").ok()?;
    write_clock(out, seconds.rem_euclid(DAY_SECONDS), clock.fraction)?;
    Some(clock.fraction.len() <= digits as usize && (is_instant || clock.offset == 0))
}

fn write_clock(out: &mut String, seconds: i64, fraction: &str) -> Option<()> {
    let point = if fraction.is_empty() { "" } else { "." };
    write!(out, "{:02}:{:02}:{:02}{point}{fraction}", seconds / 3600, seconds / 60 % 60, seconds % 60).ok()
}

fn parse_moment(text: &str) -> Option<((i64, i64, i64), Clock<'_>)> {
    let (date, rest) = text.split_at_checked(10)?;
    let (year, date) = date.split_once('-').filter(|(year, _)| year.len() == 4)?;
    let (month, day) = date.split_once('-')?;
    let clock = parse_clock(rest.strip_prefix([' ', 'T']).unwrap_or(rest))?;
    let date = (number(year, 9999)?, number(month, 12)?, number(day, 31)?);
    (clock.seconds < DAY_SECONDS).then_some((date, clock))
}

/// Reads `12:30:00.5+01:00`. Both the time and the offset may be missing.
fn parse_clock(text: &str) -> Option<Clock<'_>> {
    let (time, zone) = text.split_at(text.find(['Z', '+', '-']).unwrap_or(text.len()));
    let (time, fraction) = time.split_once('.').unwrap_or((time, ""));
    let is_valid_fraction = time.matches(':').count() == 2 && fraction.bytes().all(|it| it.is_ascii_digit());
    if !fraction.is_empty() && !is_valid_fraction {
        return None;
    }
    let seconds = if time.is_empty() { 0 } else { parse_seconds(time)? };
    Some(Clock { seconds, fraction: fraction.trim_end_matches('0'), offset: parse_offset(zone)? })
}

fn parse_offset(zone: &str) -> Option<i64> {
    if matches!(zone, "" | "Z") {
        return Some(0);
    }
    let amount = zone.strip_prefix(['+', '-'])?;
    let seconds = match amount.split_at_checked(2)? {
        (hours, "") => number(hours, 23)? * 3600,
        (hours, minutes) if minutes.len() == 2 => number(hours, 23)? * 3600 + number(minutes, 59)? * 60,
        _ => parse_seconds(amount)?,
    };
    Some(if zone.starts_with('-') { -seconds } else { seconds })
}

/// Reads `12:30` or `12:30:00`.
fn parse_seconds(time: &str) -> Option<i64> {
    let (hours, rest) = time.split_once(':')?;
    let (minutes, seconds) = rest.split_once(':').unwrap_or((rest, "0"));
    Some(number(hours, u32::MAX)? * 3600 + number(minutes, 59)? * 60 + number(seconds, 59)?)
}

fn number(digits: &str, max: u32) -> Option<i64> {
    digits.parse::<u32>().ok().filter(|number| *number <= max).map(i64::from)
}
