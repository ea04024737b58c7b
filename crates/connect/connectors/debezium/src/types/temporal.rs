//! The text forms of dates, times and intervals, with `DateStyle=ISO` and `IntervalStyle=postgres`.

use std::fmt::Write;

use klamm_base::calendar::{date_of_days, days_of_date};
use klamm_connect_api::Value;

use super::numeric::without_trailing_zeros;

const SECOND: i64 = 1_000_000;
const DAY: i64 = 86_400 * SECOND;
/// The milliseconds that represent `infinity` and `-infinity` in Debezium. Finer units have their largest and smallest number.
const INFINITIES: [i64; 2] = [9_223_372_036_825_200_000, -9_223_372_036_832_400_000];

/// How a date, time or timestamp is represented. A date in any of the three units is a number of days.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    Millis,
    Micros,
    Nanos,
    /// Connect's logical types.
    Connect,
    Iso,
}

pub fn date(text: &str, unit: Unit) -> Option<Value> {
    let days = match text {
        "infinity" => days_of_date(5_877_611, 6, 21),
        "-infinity" => days_of_date(-5_877_611, 6, 22),
        _ => moment(text)?.0,
    };
    Some(match unit {
        Unit::Connect => Value::Date(days as i32),
        Unit::Iso => (iso_date(days) + "Z").into(),
        _ => Value::Int32(days as i32),
    })
}

pub fn time(text: &str, unit: Unit) -> Option<Value> {
    let micros = clock(text)?;
    Some(match unit {
        Unit::Millis => Value::Int32((micros / 1000) as i32),
        Unit::Micros => Value::Int64(micros),
        Unit::Nanos => Value::Int64(micros.checked_mul(1000)?),
        Unit::Connect => Value::Time((micros / 1000) as i32),
        Unit::Iso => with_time(String::new(), micros % DAY, 0),
    })
}

pub fn timestamp(text: &str, unit: Unit) -> Option<Value> {
    let of_millis = |millis: i64| normalized(millis / (DAY / 1000), millis % (DAY / 1000) * 1000);
    let (days, micros) = match (text, unit) {
        ("infinity", Unit::Micros | Unit::Nanos) => return Some(i64::MAX.into()),
        ("-infinity", Unit::Micros | Unit::Nanos) => return Some(i64::MIN.into()),
        ("infinity", _) => of_millis(INFINITIES[0]),
        ("-infinity", _) => of_millis(INFINITIES[1]),
        _ => moment(text)?,
    };
    let exact = || i128::from(days) * i128::from(DAY) + i128::from(micros);
    let millis = || i64::try_from(i128::from(days) * i128::from(DAY / 1000) + i128::from(micros / 1000)).ok();
    Some(match unit {
        Unit::Millis => Value::Int64(millis()?),
        Unit::Micros => Value::Int64(exact().try_into().ok()?),
        Unit::Nanos => Value::Int64((exact() * 1000).try_into().ok()?),
        Unit::Connect => Value::Timestamp(millis()?),
        Unit::Iso => with_time(iso_date(days) + "T", micros, 0),
    })
}

/// The time in UTC.
pub fn zoned_time(text: &str) -> Option<Value> {
    let micros = if text == "24:00:00+00" { DAY } else { zoned_clock(text)?.rem_euclid(DAY) };
    Some(with_time(String::new(), micros, 0))
}

/// The timestamp in UTC, with `digits` after the point.
pub fn zoned_timestamp(text: &str, digits: usize) -> Option<Value> {
    if matches!(text, "infinity" | "-infinity") {
        return Some(text.into());
    }
    let (days, micros) = moment(text)?;
    Some(with_time(iso_date(days) + "T", micros, digits))
}

/// Days since 1970 and microseconds since midnight in UTC, of `0044-03-15[ 12:00:00[+01]][ BC]`.
fn moment(text: &str) -> Option<(i64, i64)> {
    let (text, is_bc) = text.strip_suffix(" BC").map_or((text, false), |text| (text, true));
    let (date, time) = split(text, b' ').unwrap_or((text, ""));
    let (year, rest) = split(date, b'-')?;
    let (month, day) = split(rest, b'-')?;
    let year = if is_bc { 1 - number(year)? } else { number(year)? };
    let days = days_of_date(year, number(month).filter(|month| (1..=12).contains(month))?, number(day)?);
    Some(normalized(days, if time.is_empty() { 0 } else { zoned_clock(time)? }))
}

fn normalized(days: i64, micros: i64) -> (i64, i64) {
    (days + micros.div_euclid(DAY), micros.rem_euclid(DAY))
}

/// Microseconds since midnight in UTC, of a time that may have an offset. They can be outside the day.
fn zoned_clock(text: &str) -> Option<i64> {
    match (split(text, b'+'), split(text, b'-')) {
        (Some((time, offset)), _) => Some(clock(time)? - clock(offset)?),
        (_, Some((time, offset))) => clock(time)?.checked_add(clock(offset)?),
        _ => clock(text),
    }
}

/// Microseconds of `12[:30[:45[.5]]]`.
fn clock(text: &str) -> Option<i64> {
    let (whole, fraction) = split(text, b'.').unwrap_or((text, "0"));
    let (hours, rest) = split(whole, b':').unwrap_or((whole, "0"));
    let (minutes, seconds) = split(rest, b':').unwrap_or((rest, "0"));
    let micros = number(fraction)? * 10_i64.pow(6_usize.checked_sub(fraction.len())? as u32);
    (number(hours)? * 3600 + number(minutes)? * 60 + number(seconds)?)
        .checked_mul(SECOND)?
        .checked_add(micros)
}

/// Faster than `split_once` for texts of a few bytes.
fn split(text: &str, separator: u8) -> Option<(&str, &str)> {
    let index = text.bytes().position(|byte| byte == separator)?;
    Some((&text[..index], &text[index + 1..]))
}

fn number(text: &str) -> Option<i64> {
    text.parse::<u32>().ok().map(i64::from)
}

fn iso_date(days: i64) -> String {
    let (year, month, day) = date_of_days(days);
    let mut text = String::with_capacity(32);
    // Writing to a string cannot fail.
    let _ = match year {
        0..10_000 => write!(text, "{year:04}"),
        _ => write!(text, "{year:+05}"),
    };
    for part in [month, day] {
        text.push('-');
        push_digits(&mut text, part, 2);
    }
    text
}

/// Appends a time of day and `Z`. With `digits` 0, the fraction has as many digits as it needs.
fn with_time(mut text: String, micros: i64, digits: usize) -> Value {
    let seconds = micros / SECOND;
    for (part, separator) in [(seconds / 3600, ':'), (seconds / 60 % 60, ':'), (seconds % 60, '.')] {
        push_digits(&mut text, part, 2);
        text.push(separator);
    }
    push_digits(&mut text, micros % SECOND, 6);
    text.truncate(if digits == 0 { without_trailing_zeros(&text).len() } else { text.len() - 6 + digits });
    text.push('Z');
    text.into()
}

fn push_digits(text: &mut String, number: i64, width: usize) {
    let places = &[100_000, 10_000, 1000, 100, 10, 1][6 - width..];
    text.extend(places.iter().map(|place| char::from(b'0' + (number / place % 10) as u8)));
}

/// The parts of an interval, each with its own sign.
#[derive(Default)]
pub struct Interval {
    years: i64,
    months: i64,
    days: i64,
    micros: i64,
}

impl Interval {
    /// Reads `1 year 2 mons -3 days +04:05:06.7`.
    pub fn parse(text: &str) -> Option<Interval> {
        let mut interval = Interval::default();
        let mut words = text.split(' ');
        while let Some(word) = words.next() {
            if word.contains(':') {
                let micros = clock(word.trim_start_matches(['+', '-']))?;
                interval.micros = if word.starts_with('-') { -micros } else { micros };
                continue;
            }
            let part = match words.next()?.trim_end_matches('s') {
                "year" => &mut interval.years,
                "mon" => &mut interval.months,
                "day" => &mut interval.days,
                _ => return None,
            };
            *part = word.parse::<i32>().ok()?.into();
        }
        Some(interval)
    }

    /// Hours, minutes and seconds.
    fn time(&self) -> (i64, i64, f64) {
        let minutes = self.micros / (60 * SECOND);
        (minutes / 60, minutes % 60, (self.micros % (60 * SECOND)) as f64 / 1e6)
    }

    /// With months of 30.4375 days. Debezium calculates in floating point, so its rounding errors are repeated here.
    pub fn micros(&self) -> i64 {
        let (hours, minutes, seconds) = self.time();
        let days = (self.years * 12 + self.months) as f64 * (365.25 / 12.0) + self.days as f64;
        ((((days * 24.0 + hours as f64) * 60.0 + minutes as f64) * 60.0 + seconds) * 1e6) as i64
    }

    pub fn iso(&self) -> String {
        let (hours, minutes, seconds) = self.time();
        format!("P{}Y{}M{}DT{hours}H{minutes}M{seconds}S", self.years, self.months, self.days)
    }
}
