//! Time zones: UTC, a fixed offset, or a name from the system's database.

use klamm_connect_api::{Problem, Settings};
use klamm_connect_transforms::date_pattern::DAY_MS;
use tz::TimeZone;

use crate::settings::TIMEZONE;

const DATABASE: &str = "/usr/share/zoneinfo";

pub struct Zone(TimeZone);

impl Zone {
    /// Reads the file of a named zone. `user` is the setting that needs one.
    ///
    /// # Errors
    /// The zone is missing or unknown.
    pub fn new(settings: &Settings, user: &str) -> Result<Zone, Problem> {
        let name = settings.text(&TIMEZONE);
        let zone = match name {
            "" => return Err(Problem::new(&TIMEZONE, format!("timezone must be set for {user}"))),
            "UTC" | "GMT" | "Etc/UTC" => Some(TimeZone::utc()),
            _ if name.starts_with(['+', '-']) => fixed(name),
            _ => named(name),
        };
        let reason = || {
            format!(
                "it is neither an offset such as +01:00 nor a zone in {DATABASE}, which the package tzdata fills"
            )
        };
        zone.map(Zone).ok_or_else(|| Problem::invalid(&TIMEZONE, name, reason()))
    }

    /// The time that the zone's clocks show, in milliseconds since they showed 1970.
    pub fn local(&self, millis: i64) -> i64 {
        let offset =
            self.0.find_local_time_type(millis.div_euclid(1000)).map_or(0, |found| found.ut_offset());
        millis.saturating_add(i64::from(offset) * 1000)
    }

    /// The first time after `now_ms` that is a multiple of `interval_ms` after the last midnight.
    pub fn next_multiple(&self, now_ms: i64, interval_ms: i64) -> i64 {
        now_ms.saturating_add(interval_ms - self.local(now_ms).rem_euclid(DAY_MS) % interval_ms)
    }
}

fn fixed(text: &str) -> Option<TimeZone> {
    let (hours, minutes) = text[1..].split_once(':').unwrap_or((&text[1..], "0"));
    let hours = hours.parse::<u8>().ok().filter(|it| *it < 24)?;
    let minutes = minutes.parse::<u8>().ok().filter(|it| *it < 60)?;
    let seconds = i32::from(hours) * 3600 + i32::from(minutes) * 60;
    TimeZone::fixed(if text.starts_with('-') { -seconds } else { seconds }).ok()
}

/// A name has no dots, so it cannot leave the database.
fn named(name: &str) -> Option<TimeZone> {
    let is_name = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"/_+-".contains(&byte));
    TimeZone::from_tz_data(&is_name.then(|| std::fs::read(format!("{DATABASE}/{name}")))?.ok()?).ok()
}
