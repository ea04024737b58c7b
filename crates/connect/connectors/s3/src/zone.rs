//! The setting `timezone`.

use klamm_connect_api::{Problem, Settings};
use klamm_time::DAY_MS;

use crate::settings::TIMEZONE;

pub struct Zone(klamm_time::Zone);

impl Zone {
    /// Reads the setting, and the zone's file if it is given by name. `user` says what needs the zone, for
    /// the message if it is missing.
    ///
    /// # Errors
    /// The zone is missing or unknown.
    pub fn new(settings: &Settings, user: &str) -> Result<Zone, Problem> {
        let name = settings.text(&TIMEZONE);
        if name.is_empty() {
            return Err(Problem::new(&TIMEZONE, format!("timezone must be set for {user}")));
        }
        let unknown =
            || Problem::invalid(&TIMEZONE, name, format!("expected {}", klamm_time::Zone::EXPECTED));
        klamm_time::Zone::parse(name).map(Zone).ok_or_else(unknown)
    }

    /// The time that the zone's clocks show, in milliseconds since they showed 1970.
    pub fn local(&self, millis: i64) -> i64 {
        self.0.to_local(millis)
    }

    /// The first time after `now_ms` that is a multiple of `interval_ms` after the last midnight.
    pub fn next_multiple(&self, now_ms: i64, interval_ms: i64) -> i64 {
        let since_midnight_ms = self.local(now_ms).rem_euclid(DAY_MS);
        let since_multiple_ms = since_midnight_ms % interval_ms;
        now_ms.saturating_add(interval_ms - since_multiple_ms)
    }
}
