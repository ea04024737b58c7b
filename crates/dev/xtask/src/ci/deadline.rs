//! Keeps a run within its time limit on a machine that is slower than the usual durations assume.

use std::time::{Duration, Instant, SystemTime};

/// Maximum duration of a run of the selected steps, in seconds.
pub const RUN_SECONDS_MAX: u32 = 60 * 60;
/// Time for the downloads and builds of a step, which its usual duration does not include.
const MARGIN: Duration = Duration::from_secs(180);
/// `.ci/run` sets this variable to its start in seconds since 1970, so that the build of this program counts.
const START: &str = "KLAMM_CI_START";

/// Decides whether an optional step can still begin.
#[derive(Clone, Copy)]
pub struct Deadline {
    created: Instant,
    /// Duration of the run before this program started.
    before: Duration,
    /// Factor by which steps take longer than usual; at least 1.
    slowdown: f64,
}

impl Deadline {
    pub fn new() -> Result<Deadline, String> {
        let mut before = Duration::ZERO;
        if let Some(start) = std::env::var_os(START) {
            let seconds = start.to_str().and_then(|start| start.parse().ok());
            let seconds = seconds.ok_or_else(|| format!("ci: {START} is not a number of seconds"))?;
            let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
            before = now.saturating_sub(Duration::from_secs(seconds));
        }
        Ok(Deadline { created: Instant::now(), before, slowdown: 1.0 })
    }

    /// Duration of the run until now.
    pub fn elapsed(&self) -> Duration {
        self.before + self.created.elapsed()
    }

    /// Takes the speed of the machine from steps that usually need `usual_seconds` and have needed `took`.
    pub fn calibrate(&mut self, usual_seconds: u32, took: Duration) {
        self.slowdown = (took.as_secs_f64() / f64::from(usual_seconds.max(1))).max(1.0);
    }

    /// Whether a step with this usual duration ends in time if it begins when `elapsed` has passed.
    pub fn allows(&self, usual_seconds: u32, elapsed: Duration) -> bool {
        let expected = Duration::from_secs(usual_seconds.into()).mul_f64(self.slowdown);
        elapsed + expected + MARGIN <= Duration::from_secs(RUN_SECONDS_MAX.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_begins_only_if_it_ends_in_time_at_the_speed_of_this_machine() {
        let mut deadline = Deadline { created: Instant::now(), before: Duration::ZERO, slowdown: 1.0 };
        let late = Duration::from_secs(u64::from(RUN_SECONDS_MAX) - 300) - MARGIN;
        assert!(deadline.allows(300, late) && !deadline.allows(301, late));
        deadline.calibrate(1000, Duration::from_secs(2000));
        assert!(deadline.allows(150, late) && !deadline.allows(151, late));
        deadline.calibrate(1000, Duration::from_secs(10));
        assert!(!deadline.allows(301, late), "a build from the cache says nothing about the suites");
    }
}
