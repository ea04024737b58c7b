//! The wall clock, in the unit of records, and limits of durations.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// 136 years. Longer durations mean the same, and cannot be added to every time.
const FOREVER: Duration = Duration::from_secs(u32::MAX as u64);

/// Milliseconds since 1970. All crates above this one read the wall clock here.
pub fn now_ms() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or(Duration::ZERO);
    i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
}

/// A duration of the caller, such as [`Duration::MAX`], as one that can be added to a time.
pub fn bounded(duration: Duration) -> Duration {
    duration.min(FOREVER)
}

/// A time limit that begins with the first wait, so that a call without one does not read the clock.
pub struct Deadline {
    timeout: Duration,
    started: Option<tokio::time::Instant>,
}

impl Deadline {
    pub fn new(timeout: Duration) -> Deadline {
        Deadline { timeout, started: None }
    }

    pub fn left(&mut self) -> Duration {
        let now = tokio::time::Instant::now();
        self.timeout.saturating_sub(now - *self.started.get_or_insert(now))
    }
}

/// For a field of a request.
pub fn millis(duration: Duration) -> i32 {
    i32::try_from(duration.as_millis()).unwrap_or(i32::MAX)
}

/// As [`bounded`], for the options of a client.
pub fn bound<const COUNT: usize>(durations: [&mut Duration; COUNT]) {
    durations.into_iter().for_each(|duration| *duration = bounded(*duration));
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;

    #[test]
    fn bounded_durations_can_be_added_to_each_other_and_to_a_time() {
        let mut longest = Duration::MAX;
        bound([&mut longest]);
        assert!((Instant::now() + longest * 2).checked_add(longest).is_some());
        assert_eq!(bounded(Duration::from_secs(5)), Duration::from_secs(5));
    }
}
