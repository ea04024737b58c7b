//! `db.timezone`: Connect's dates, times and timestamps as the clocks of a zone show them.

use klamm_connect_api::{Problem, Settings, Value};
use tz::TimeZone;

use super::settings::{DATE_ZONE, ZONE};

const DATABASE: &str = "/usr/share/zoneinfo";
const DAY_MS: i64 = 86_400_000;
/// Dates and timestamps beyond this number of days stand for infinity.
const DAYS_MAX: u64 = 1_000_000_000;

pub struct Zone {
    rules: TimeZone,
    /// As in JDBC, a date is its midnight in UTC, which is on the day before in the west.
    shifts_dates: bool,
}

impl Zone {
    /// `None` for UTC.
    pub fn new(settings: &Settings) -> Result<Option<Zone>, Problem> {
        let name = settings.text(&ZONE);
        let offset = name.strip_prefix("GMT").or(name.strip_prefix("UTC")).unwrap_or(name);
        let rules = match offset {
            "" | "Z" | "Etc/UTC" => return Ok(None),
            _ if offset.starts_with(['+', '-']) => fixed(offset),
            _ => named(name),
        };
        let reason = format!("expected an offset such as +01:00, or a zone in {DATABASE} (package tzdata)");
        let rules = rules.ok_or_else(|| Problem::invalid(&ZONE, name, reason))?;
        let shifts_dates = settings.is(&DATE_ZONE, "DB_TIMEZONE");
        if !shifts_dates && !settings.is(&DATE_ZONE, "UTC") {
            return Err(Problem::invalid(
                &DATE_ZONE,
                settings.text(&DATE_ZONE),
                "expected DB_TIMEZONE or UTC",
            ));
        }
        Ok(Some(Zone { rules, shifts_dates }))
    }

    pub fn local(&self, value: &Value) -> Value {
        match value {
            Value::Timestamp(millis) => Value::Timestamp(self.shift(*millis)),
            Value::Time(millis) => Value::Time(self.shift((*millis).into()).rem_euclid(DAY_MS) as i32),
            Value::Date(days) if self.shifts_dates => {
                Value::Date(self.shift(i64::from(*days) * DAY_MS).div_euclid(DAY_MS) as i32)
            }
            Value::Array(elements) => Value::Array(elements.iter().map(|it| self.local(it)).collect()),
            _ => value.clone(),
        }
    }

    fn shift(&self, millis: i64) -> i64 {
        let found = self.rules.find_local_time_type(millis.div_euclid(1000)).ok();
        let found = found.filter(|_| (millis / DAY_MS).unsigned_abs() <= DAYS_MAX);
        millis + found.map_or(0, |it| i64::from(it.ut_offset()) * 1000)
    }
}

/// Reads `+1` or `-03:30`.
fn fixed(text: &str) -> Option<TimeZone> {
    let (hours, minutes) = text[1..].split_once(':').unwrap_or((&text[1..], "0"));
    let part = |text: &str, max: u8| text.parse::<u8>().ok().filter(|it| *it <= max).map(i32::from);
    let seconds = part(hours, 18)? * 3600 + part(minutes, 59)? * 60;
    TimeZone::fixed(if text.starts_with('-') { -seconds } else { seconds }).ok()
}

/// A name has no dots, so it cannot leave the database.
fn named(name: &str) -> Option<TimeZone> {
    let is_name = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"/_+-".contains(&byte));
    TimeZone::from_tz_data(&is_name.then(|| std::fs::read(format!("{DATABASE}/{name}")))?.ok()?).ok()
}

#[cfg(test)]
mod tests {
    use super::super::settings::TABLE;
    use super::*;

    #[test]
    fn values_are_shifted_unless_they_are_infinite() {
        let given = [Value::Timestamp(0), Value::Time(0), Value::Date(0), Value::Timestamp(i64::MIN)];
        for (dates, day) in [("DB_TIMEZONE", -1), ("UTC", 0)] {
            let pairs = [("connection.url", ""), ("db.timezone", "GMT-03:30"), ("date.timezone", dates)];
            let zone = Zone::new(&Settings::of(TABLE, &pairs).unwrap()).unwrap().unwrap();
            let shifted = [Value::Timestamp(-12_600_000), Value::Time(73_800_000), Value::Date(day)];
            assert_eq!(
                zone.local(&Value::Array(given.to_vec())),
                Value::Array([&shifted[..], &given[3..]].concat())
            );
        }
    }
}
