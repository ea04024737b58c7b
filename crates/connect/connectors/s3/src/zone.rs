//! The setting `timezone`.

use klamm_connect_api::{Problem, Settings};
use klamm_time::DAY_MS;

use crate::settings::TIMEZONE;

pub struct Zone(klamm_time::Zone);

impl Zone {
    /// Reads the file of a named zone. `user` is the setting that needs one.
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
        now_ms.saturating_add(interval_ms - self.local(now_ms).rem_euclid(DAY_MS) % interval_ms)
    }
}
