//! Windows that are the calendar days of a time zone.

use std::time::Duration;

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;

use crate::data::millis;

/// The calendar ends with the year 9999. All times from its first day on are in one window, which stays open.
const LAST_TIME_MS: i64 = 253_370_764_800_000;

/// The days of a time zone, for [`Stream::days`](crate::Stream::days). When the clocks change, a day has 23 or 25
/// hours.
///
/// The rules come from the system's time zone database, so all instances need the same version of it.
///
/// The day that contains the time 0 has the start 0, even if its midnight is earlier. Java cannot read the key of a
/// window with a negative start.
///
/// ```
/// use std::time::Duration;
///
/// let days = klamm_streams::Days::in_zone("Europe/Vienna").grace(Duration::from_mins(5));
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Days {
    zone: String,
    pub(super) grace_ms: i64,
}

impl Days {
    /// Takes an IANA name. [`Builder::build`](crate::Builder::build) reports an unknown one.
    ///
    /// ```
    /// let days = klamm_streams::Days::in_zone("America/New_York");
    /// ```
    pub fn in_zone(name: impl Into<String>) -> Days {
        Days { zone: name.into(), grace_ms: 0 }
    }

    /// Keeps a day open for this time after its end, for records that arrive out of order. The default is 0.
    #[must_use]
    pub fn grace(self, grace: Duration) -> Days {
        Days { grace_ms: millis(grace), ..self }
    }

    pub(super) fn zone(&self) -> Result<TimeZone, String> {
        TimeZone::get(&self.zone).ok().filter(|zone| !zone.is_unknown()).ok_or_else(|| {
            let advice = "use a name like Europe/Vienna, and check that the package tzdata is installed";
            format!("the time zone \"{}\" is unknown; {advice}", self.zone)
        })
    }
}

/// Returns the start of the day that contains `time`, and that of the next day. No window starts before 1970.
pub fn day_around(zone: &TimeZone, time: i64) -> (i64, i64) {
    match bounds(zone, time.max(0)) {
        Some((start, end)) if time < LAST_TIME_MS => (start.max(0), end.min(LAST_TIME_MS)),
        _ => (LAST_TIME_MS, i64::MAX),
    }
}

fn bounds(zone: &TimeZone, time: i64) -> Option<(i64, i64)> {
    // If the clocks skip midnight, this is the first time after the gap. If they repeat it, it is the earlier one.
    let start_of = |date: Date| Some(zone.to_timestamp(date.at(0, 0, 0, 0)).ok()?.as_millisecond());
    let mut date = zone.to_datetime(Timestamp::from_millisecond(time).ok()?).date();
    loop {
        let next = date.tomorrow().ok()?;
        let end = start_of(next)?;
        if time < end {
            return Some((start_of(date)?, end));
        }
        // The clocks were set back across midnight, after the next day had begun.
        date = next;
    }
}
