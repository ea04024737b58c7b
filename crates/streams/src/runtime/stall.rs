//! Notices faults that repeat without progress for `task.timeout.ms`.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use klamm_streams_task::task::TaskId;

use crate::error::{Error, ErrorKind};

/// Minimum number of faults in a row.
const FAULTS_MIN: u32 = 5;
/// Faults that are further apart have different causes.
const GAP_MAX: Duration = Duration::from_secs(600);

/// The faults since there was progress.
#[derive(Default)]
pub struct FaultSeries(Option<Faults>);

struct Faults {
    first_at: Instant,
    last_at: Instant,
    count: u32,
}

impl FaultSeries {
    /// Notes a fault. Returns whether faults have repeated for `limit`.
    pub fn is_endless(&mut self, now: Instant, limit: Duration) -> bool {
        if self.0.as_ref().is_some_and(|faults| now - faults.last_at > GAP_MAX) {
            self.end();
        }
        let faults = self.0.get_or_insert(Faults { first_at: now, last_at: now, count: 0 });
        faults.last_at = now;
        faults.count += 1;
        faults.count >= FAULTS_MIN && now - faults.first_at >= limit
    }

    /// Notes progress, after which faults are counted from the beginning.
    pub fn end(&mut self) {
        self.0 = None;
    }
}

/// The error that ends an endless series. `subject` is what has failed, as in "task 0_1".
pub fn endless(subject: &str, limit: Duration, cause: &str) -> Error {
    let limit = limit.as_millis();
    let text =
        format!("{subject} has failed repeatedly, without progress within task.timeout.ms={limit}: {cause}");
    Error::new(ErrorKind::Cluster, text)
}

/// The rollbacks of each running task, so that the progress of other tasks hides none that is stuck. While
/// the cluster cannot be reached no task starts, so an outage counts once.
#[derive(Default)]
pub struct Stalls(BTreeMap<TaskId, Stall>);

#[derive(Default)]
struct Stall {
    rollbacks: FaultSeries,
    /// The task has committed since its last rollback.
    has_committed: bool,
}

impl Stalls {
    /// Notes a commit. Each start is followed by one, so the first commit after a rollback shows progress
    /// only if it has moved an offset or its time.
    pub fn committed(&mut self, task: TaskId, has_moved: bool) {
        let Some(stall) = self.0.get_mut(&task) else { return };
        if has_moved || stall.has_committed {
            self.0.remove(&task);
        } else {
            stall.has_committed = true;
        }
    }

    /// Notes a rollback. Returns whether the task has lost its work in each rollback for `limit`.
    pub fn is_stuck(&mut self, task: TaskId, has_work: bool, now: Instant, limit: Duration) -> bool {
        if !has_work {
            self.0.remove(&task);
            return false;
        }
        let stall = self.0.entry(task).or_default();
        stall.has_committed = false;
        stall.rollbacks.is_endless(now, limit)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TASK: TaskId = TaskId { subtopology: 0, partition: 0 };

    /// The index of the first rollback that stops the thread. `before` runs before each, and returns whether
    /// the task has work.
    fn end(seconds_apart: u64, before: fn(&mut Stalls, u64) -> bool) -> Option<u64> {
        let (mut stalls, start) = (Stalls::default(), Instant::now());
        (0..99).find(|&index| {
            let (now, has_work) =
                (start + Duration::from_secs(index * seconds_apart), before(&mut stalls, index));
            stalls.is_stuck(TASK, has_work, now, Duration::from_secs(300))
        })
    }

    #[test]
    fn only_a_long_series_is_endless() {
        assert_eq!([10, 300, 601].map(|seconds| end(seconds, |_, _| true)), [Some(30), Some(4), None]);
        assert_eq!(end(10, |_, index| index % 30 > 0), None);
    }

    #[test]
    fn only_the_progress_of_the_task_itself_ends_its_series() {
        fn after(stalls: &mut Stalls, commits: &[(i32, bool)]) -> bool {
            for &(partition, has_moved) in commits {
                stalls.committed(TaskId { partition, ..TASK }, has_moved);
            }
            true
        }
        assert_eq!(end(10, |stalls, _| after(stalls, &[(0, false), (1, true)])), Some(30));
        assert_eq!(end(10, |stalls, _| after(stalls, &[(0, true)])), None);
        assert_eq!(end(10, |stalls, _| after(stalls, &[(0, false), (0, false)])), None);
    }
}
