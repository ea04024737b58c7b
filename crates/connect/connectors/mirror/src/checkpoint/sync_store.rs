//! Translates offsets of the source cluster with the offset syncs (Kafka: `OffsetSyncStore`).
//!
//! A sync says that one record was copied to one offset. All later records are after that offset too, but at
//! unknown distances: logs have gaps, and transforms drop records. So a position after a sync translates to
//! the offset after the sync's. Adding the distance would skip records (KAFKA-12468).

use std::collections::BTreeMap;

use klamm_base::Uuid;
use klamm_connect_api::TopicPartition;

use crate::described::may_be_same;
use crate::formats::{OffsetPair, OffsetSync};

/// Number of new syncs of a partition after which old ones are dropped.
const THINNING_STEP: usize = 16;

/// Keeps fewer than 256 syncs of each partition. They are the denser, the closer they are to the end of the
/// log.
#[derive(Default)]
pub struct SyncStore(BTreeMap<TopicPartition, PartitionSyncs>);

/// The syncs of one partition. Both offsets ascend.
#[derive(Default)]
pub struct PartitionSyncs {
    /// The topic id of their copy; zero if no sync has had one.
    pub copy_id: Uuid,
    syncs: Vec<OffsetPair>,
    /// Number of syncs since the last thinning.
    added: usize,
}

impl SyncStore {
    /// Adds the next sync of the topic.
    pub fn add(&mut self, sync: OffsetSync) {
        self.0.entry(sync.partition).or_default().add(sync.offsets, sync.copy_id);
    }

    pub fn get(&self, partition: &TopicPartition) -> Option<&PartitionSyncs> {
        self.0.get(partition)
    }

    /// The topic of each partition.
    pub fn topics(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(|partition| &*partition.topic)
    }

    /// Keeps only the last sync of each partition. No earlier task can have translated beyond it.
    pub fn forget_older(&mut self) {
        for kept in self.0.values_mut() {
            kept.syncs.drain(..kept.syncs.len().saturating_sub(1));
        }
    }
}

impl PartitionSyncs {
    /// An offset in the copy, at or after which are all records from `upstream` on. `None` before the first
    /// sync.
    pub fn translate(&self, upstream: i64) -> Option<i64> {
        let sync = self.syncs.iter().rfind(|sync| sync.upstream <= upstream)?;
        if sync.upstream == upstream {
            Some(sync.downstream)
        } else {
            Some(sync.downstream.saturating_add(1))
        }
    }

    /// The greatest translation of `upstream` that these syncs do not contradict.
    pub fn limit(&self, upstream: i64) -> Option<i64> {
        if let Some(next) = self.syncs.iter().find(|sync| sync.upstream >= upstream) {
            return Some(next.downstream);
        }
        let last = self.syncs.last()?;
        Some(last.downstream.saturating_add(1))
    }

    fn add(&mut self, new: OffsetPair, copy_id: Uuid) {
        // A sync goes back if the copy was truncated or created again, or if it is a late one of a zombie
        // task.
        let goes_back = self.syncs.last().is_some_and(|last| new.downstream <= last.downstream);
        if goes_back || !may_be_same(self.copy_id, copy_id) {
            self.syncs = Vec::new();
            self.copy_id = copy_id;
        } else if !copy_id.is_zero() {
            self.copy_id = copy_id;
        }
        // If records are copied again, only the syncs before them stay.
        let earlier_count = self.syncs.partition_point(|old| old.upstream < new.upstream);
        self.syncs.truncate(earlier_count);
        self.syncs.push(new);
        self.added += 1;
        if self.added == THINNING_STEP {
            self.added = 0;
            self.thin(new.upstream);
        }
    }

    /// Drops a sync if the gap that it leaves is at most half the distance to the end. So a group that is
    /// translated repeats at most half of its lag, or the records between two syncs.
    fn thin(&mut self, end: i64) {
        // The syncs that stay are moved to the front. The first and the last one always stay.
        let mut kept_count = 1;
        for index in 1..self.syncs.len() {
            let before = self.syncs[kept_count - 1].upstream;
            let after = self.syncs.get(index + 1).map(|after| after.upstream);
            let must_stay = after.is_none_or(|after| after - before > (end - after) / 2);
            if must_stay {
                self.syncs[kept_count] = self.syncs[index];
                kept_count += 1;
            }
        }
        self.syncs.truncate(kept_count);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn partition() -> TopicPartition {
        TopicPartition::new("t", 0)
    }

    fn store(syncs: impl IntoIterator<Item = (i64, i64)>) -> SyncStore {
        let mut store = SyncStore::default();
        for (upstream, downstream) in syncs {
            let offsets = OffsetPair { upstream, downstream };
            store.add(OffsetSync { partition: partition(), offsets, copy_id: Uuid::ZERO });
        }
        store
    }

    fn translate(store: &SyncStore, upstream: i64) -> Option<i64> {
        store.get(&partition())?.translate(upstream)
    }

    #[test]
    fn a_position_after_a_sync_translates_to_the_next_offset() {
        let mut store = store([(10, 3), (110, 50)]);
        let translated = [9, 10, 11, 109, 110, 5000].map(|upstream| translate(&store, upstream));
        assert_eq!(translated, [None, Some(3), Some(4), Some(4), Some(50), Some(51)]);
        store.forget_older();
        assert_eq!([109, 110].map(|upstream| translate(&store, upstream)), [None, Some(50)]);
    }

    #[test]
    fn repeated_records_keep_earlier_syncs_and_a_new_copy_does_not() {
        let repeated = store([(0, 0), (100, 100), (200, 200), (90, 201)]);
        assert_eq!([50, 150].map(|upstream| translate(&repeated, upstream)), [Some(1), Some(202)]);
        let new_copy = store([(0, 0), (100, 100), (101, 0)]);
        assert_eq!([100, 102].map(|upstream| translate(&new_copy, upstream)), [None, Some(1)]);
    }

    #[test]
    fn few_syncs_are_kept_and_a_group_repeats_at_most_half_of_its_lag() {
        let (step, end) = (101, 101 * 100_000);
        let store = store((0..=end).step_by(step).map(|offset| (offset, offset)));
        assert!(store.0[&partition()].syncs.len() < 100);
        for position in (0..=end).step_by(997) {
            let repeated = position - translate(&store, position).expect("after the first sync");
            assert!((0..=((end - position) / 2).max(101)).contains(&repeated), "{repeated} at {position}");
        }
    }
}
