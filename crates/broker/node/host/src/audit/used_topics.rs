//! Remembers the topics that a connection has read or written in this hour, so that most requests need not ask the audit
//! log, whose lock all threads share.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};

use klamm_audit::{Activity, HOUR_MS};
use klamm_base::Uuid;
use klamm_base::lock::Mutex;

#[derive(Debug, Default)]
pub struct UsedTopics {
    /// A digest of the last use. A request asks for each of its partitions, so repetitions must not need the lock.
    last: AtomicU64,
    /// The hour, and its topics with whether they were read.
    all: Mutex<(i64, BTreeSet<(Uuid, bool)>)>,
}

impl UsedTopics {
    /// Returns whether this use is the first of its hour.
    #[inline]
    pub fn insert(&self, topic_id: Uuid, activity: Activity, wall_ms: i64) -> bool {
        let hour = wall_ms / HOUR_MS;
        let is_read = activity == Activity::Read;
        // The controller chooses ids at random, so 64 of their bits tell them apart.
        let digest = topic_id.halves().1 ^ (2 * hour.unsigned_abs() + u64::from(is_read));
        if self.last.load(Ordering::Relaxed) == digest {
            return false;
        }
        self.last.store(digest, Ordering::Relaxed);
        let mut all = self.all.lock();
        if all.0 != hour {
            *all = (hour, BTreeSet::new());
        }
        all.1.insert((topic_id, is_read))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_topic_is_new_once_an_hour_for_reading_and_once_for_writing() {
        let used = UsedTopics::default();
        let uses = [1, 2].map(|id| [Activity::Read, Activity::Update].map(|it| (Uuid([id; 16]), it)));
        for wall_ms in [HOUR_MS, 2 * HOUR_MS] {
            for &(id, activity) in uses.as_flattened() {
                assert!(used.insert(id, activity, wall_ms) && !used.insert(id, activity, wall_ms));
            }
            assert!(uses.as_flattened().iter().all(|&(id, activity)| !used.insert(
                id,
                activity,
                wall_ms + 1
            )));
        }
    }
}
