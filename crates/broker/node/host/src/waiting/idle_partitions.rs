//! Changes of the partitions that fetch sessions of followers skip as idle.
//!
//! ```text
//! a fetch finds a partition idle ─► its session skips it ─► the partition gets a Watch
//! the partition changes ─► listed here, waiting fetches end ─► the next fetch passes the list to all sessions
//! ```

use std::sync::{Arc, Weak};

use klamm_base::TopicIdPartition;
use klamm_base::owned::Mutex;

use super::gather::{Gather, Wakes};

/// What a follower has been told about a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Seen {
    pub leader_epoch: i32,
    pub log_start: i64,
    pub log_end: i64,
}

/// Kept by an idle partition until it differs from `seen`.
#[derive(Debug)]
pub struct Watch {
    pub id: TopicIdPartition,
    pub seen: Seen,
    pub changes: Arc<IdleChanges>,
}

/// The idle partitions of a fetch session that have changed.
#[derive(Debug, Default)]
pub struct IdleChanges(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// Changed partitions that have not been passed to the sessions yet.
    changed: Vec<TopicIdPartition>,
    /// Number of changes since the start.
    count: u64,
    fetches: Vec<Weak<Gather>>,
}

impl IdleChanges {
    /// An idle partition has changed.
    pub fn add(&self, id: TopicIdPartition, wakes: &mut Wakes) {
        let mut state = self.0.lock();
        state.changed.push(id);
        state.count += 1;
        state.fetches.drain(..).filter_map(|fetch| fetch.upgrade()).for_each(|fetch| fetch.interrupt(wakes));
    }

    /// Removes and returns the changed partitions, with the number of all changes so far. Called with the lock of the
    /// sessions, so that no fetch counts a change that its session does not know.
    pub fn take(&self) -> (Vec<TopicIdPartition>, u64) {
        let mut state = self.0.lock();
        (std::mem::take(&mut state.changed), state.count)
    }

    /// The number of all changes, unless [`IdleChanges::take`] would return some. Called with the same lock, for reading.
    pub fn count_if_taken(&self) -> Option<u64> {
        let state = self.0.lock();
        state.changed.is_empty().then_some(state.count)
    }

    /// Ends the waiting of a fetch when there are more changes than `count`, which may be now.
    pub fn interrupt_after(&self, count: u64, fetch: &Arc<Gather>, wakes: &mut Wakes) {
        let mut state = self.0.lock();
        if state.count > count {
            return fetch.interrupt(wakes);
        }
        // Those that have ended.
        state.fetches.retain(|fetch| fetch.strong_count() > 0);
        state.fetches.push(Arc::downgrade(fetch));
    }
}

#[cfg(test)]
mod tests {
    use klamm_base::Uuid;

    use super::*;

    #[test]
    fn a_change_ends_fetches_also_when_another_fetch_has_taken_it() {
        let (changes, mut wakes) = (IdleChanges::default(), Wakes::default());
        let id = TopicIdPartition { topic_id: Uuid([1; 16]), partition: 7 };
        let [waiting, late, next] = [1; 3].map(Gather::new);
        let (_, before) = changes.take();
        changes.interrupt_after(before, &waiting, &mut wakes);
        assert!(!waiting.is_over());
        changes.add(id, &mut wakes);
        let (changed, after) = changes.take();
        assert_eq!(changed, [id]);
        changes.interrupt_after(before, &late, &mut wakes);
        changes.interrupt_after(after, &next, &mut wakes);
        assert_eq!([waiting, late, next].map(|fetch| fetch.is_over()), [true, true, false]);
    }
}
