//! The time limits of a step, and of a default run. The run must never reach 90 minutes, however slow the machine is.
//!
//! | Minute | Event |
//! |---|---|
//! | 80 | No step of the part begins that would usually end after this minute |
//! | 85 | Steps of the part are stopped, and count as left out, unless they seem to hang |
//! | 88 | Fixed steps are stopped, and fail, because a run without them proves too little |

use super::group::Group;
use super::steps::Step;
use std::time::{Duration, Instant, SystemTime};

const PLANNED_END: Duration = Duration::from_mins(80);
const STOP_OF_PART: Duration = Duration::from_mins(85);
const STOP_OF_FIXED: Duration = Duration::from_mins(88);
/// A step may take this multiple of its usual duration, since the machine may be slow or busy.
const LIMIT_FACTOR: u64 = 4;
/// Minimum limit of a step. On a fresh machine even a short suite installs and builds its programs.
const LIMIT_MIN: Duration = Duration::from_mins(20);
/// A step that is stopped for lack of time still fails if it has had this percentage of its own limit, since it probably
/// hangs. Otherwise no step at the end of a run could fail by hanging.
const HANGING_PERCENT: u32 = 60;
/// `.ci/run` sets this variable to its start in seconds since 1970, so that the build of this program counts.
const START: &str = "KLAMM_CI_START";

/// The clock of a default run.
pub struct Deadline {
    created: Instant,
    /// Duration of the run before this program started.
    before: Duration,
}

impl Deadline {
    pub fn new() -> Result<Deadline, String> {
        let mut before = Duration::ZERO;
        if let Some(start) = std::env::var_os(START) {
            let seconds = start.to_str().and_then(|start| start.parse().ok());
            let seconds = seconds.ok_or_else(|| format!("{START} is not a number of seconds"))?;
            let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
            before = now.saturating_sub(Duration::from_secs(seconds));
        }
        Ok(Deadline { created: Instant::now(), before })
    }

    /// Duration of the run until now.
    pub fn elapsed(&self) -> Duration {
        self.before + self.created.elapsed()
    }
}

/// The time after which a step is stopped.
#[derive(Debug, PartialEq)]
pub struct Limit {
    pub duration: Duration,
    /// Whether the step is at fault if it reaches the limit. Otherwise the run has no more time.
    pub is_own: bool,
}

/// The limit of a step that begins now, or `None` if it must not begin. Only a default run has an `elapsed` time.
pub fn limit(step: &Step, usual_seconds: u64, elapsed: Option<Duration>) -> Option<Limit> {
    // A recorded run may have found its builds in a cache, so it never shortens the limit.
    let own = Duration::from_secs(LIMIT_FACTOR * usual_seconds.max(step.seconds)).max(LIMIT_MIN);
    let Some(elapsed) = elapsed else { return Some(Limit { duration: own, is_own: true }) };
    let stop = if step.group == Group::Fixed {
        STOP_OF_FIXED
    } else if elapsed + Duration::from_secs(usual_seconds) <= PLANNED_END {
        STOP_OF_PART
    } else {
        return None;
    };
    let left = stop.checked_sub(elapsed)?;
    Some(Limit { duration: own.min(left), is_own: left >= own * HANGING_PERCENT / 100 })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ci::table;

    /// The limit of a step with an estimate of five minutes. All times are in minutes.
    fn limit_at(group: Group, usual: u64, elapsed: Option<u64>) -> Option<Limit> {
        let step = Step { group, seconds: 300, ..table::step("quorum") };
        limit(&step, usual * 60, elapsed.map(Duration::from_mins))
    }

    fn own(minutes: u64) -> Option<Limit> {
        Some(Limit { duration: Duration::from_mins(minutes), is_own: true })
    }

    fn of_run(minutes: u64) -> Option<Limit> {
        Some(Limit { duration: Duration::from_mins(minutes), is_own: false })
    }

    #[test]
    fn a_step_of_the_part_begins_only_if_it_ends_within_80_minutes_and_is_stopped_after_85() {
        assert_eq!(limit_at(Group::Brokers, 5, Some(50)), own(20));
        assert_eq!(limit_at(Group::Brokers, 5, Some(73)), own(12), "it seems to hang");
        assert_eq!(limit_at(Group::Brokers, 5, Some(75)), of_run(10));
        assert_eq!(limit_at(Group::Brokers, 6, Some(75)), None);
    }

    #[test]
    fn a_fixed_step_has_time_until_minute_88() {
        assert_eq!(limit_at(Group::Fixed, 5, Some(86)), of_run(2));
        assert_eq!(limit_at(Group::Fixed, 5, Some(89)), None);
    }

    #[test]
    fn the_own_limit_follows_the_longer_of_estimate_and_record() {
        assert_eq!(limit_at(Group::Slow, 30, None), own(120));
        let arm64 = Step { seconds: 1800, ..table::step("arm64") };
        assert_eq!(limit(&arm64, 60, None), own(120));
        let short = Step { seconds: 3, ..arm64 };
        assert_eq!(limit(&short, 3, None), own(20));
    }
}
