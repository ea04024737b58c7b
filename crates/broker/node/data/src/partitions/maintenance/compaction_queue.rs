//! Decides which logs are compacted at the same time (Kafka: `LogCleanerManager`).
//!
//! A log is claimed from when the cleaner chooses it until its round has ended. Meanwhile the cleaner neither chooses it
//! again nor applies retention to it. Rounds begin in the order of the claims, when a thread and memory for their keys are
//! free. No round overtakes another one, because small logs could keep a large one waiting for ever.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use klamm_base::{Mono, TopicIdPartition};
use klamm_log::MapSize;
use klamm_settings::Settings;

use crate::partitions::{Directory, Partition};

/// A claimed log.
pub struct Compaction {
    pub partition: Arc<Partition>,
    /// The memory for its keys.
    pub map_size: MapSize,
}

/// The claimed logs of all directories.
#[derive(Default)]
pub struct CompactionQueue {
    claimed: BTreeMap<TopicIdPartition, Claim>,
    waiting: VecDeque<Compaction>,
    /// The memory for the keys of the running rounds.
    map_bytes: usize,
    /// Logs whose last round did not finish, with the ends of their pauses.
    paused: BTreeMap<TopicIdPartition, Mono>,
}

struct Claim {
    directory: Arc<Directory>,
    /// The disk space for the segment that the round writes.
    space: i64,
}

impl CompactionQueue {
    pub fn is_claimed(&self, partition: &Partition) -> bool {
        self.claimed.contains_key(&partition.id)
    }

    /// Keeps a log from being chosen for a while. Its round has failed, or has made way for a truncation or a move.
    pub fn pause(&mut self, partition: &Partition, now: Mono, pause_ms: i64) {
        self.paused.retain(|_, until| *until > now);
        self.paused.insert(partition.id, now.plus_ms(pause_ms));
    }

    pub fn is_paused(&self, partition: &Partition, now: Mono) -> bool {
        self.paused.get(&partition.id).is_some_and(|until| *until > now)
    }

    /// Whether the threads could compact one more log of this directory.
    pub fn has_room(&self, directory: &Arc<Directory>, settings: &Settings) -> bool {
        self.claims_in(directory).count() < settings.threads.cleaner
    }

    /// Claims a log whose segments have up to `segment_bytes`. Returns false if it has to wait for others of its directory.
    pub fn claim(&mut self, compaction: Compaction, segment_bytes: i64, settings: &Settings) -> bool {
        let directory = compaction.partition.directory.clone();
        let claimed_space: i64 = self.claims_in(&directory).map(|claim| claim.space).sum();
        // One log is always compacted, because that is how a full disk gets space again.
        let is_first = self.claims_in(&directory).next().is_none();
        // The other half is left to producers, and to replaced segments until they are removed.
        let has_space = directory.space.room().is_none_or(|room| claimed_space + segment_bytes <= room / 2);
        let is_accepted = is_first || (has_space && self.has_room(&directory, settings));
        if is_accepted {
            let earlier =
                self.claimed.insert(compaction.partition.id, Claim { directory, space: segment_bytes });
            assert!(earlier.is_none(), "{} is claimed twice for compaction", compaction.partition.name());
            self.waiting.push_back(compaction);
        }
        is_accepted
    }

    /// The next log, if its round may begin now. [`CompactionQueue::release`] must follow.
    pub fn begin(&mut self, settings: &Settings) -> Option<Compaction> {
        let map_bytes = self.map_bytes + self.waiting.front()?.map_size.bytes;
        let running = self.claimed.len() - self.waiting.len();
        let fits = running < settings.threads.cleaner && map_bytes <= settings.log.cleaner.all_maps_bytes;
        // A round that is alone always begins: the memory may have been lowered after its claim.
        if running > 0 && !fits {
            return None;
        }
        self.map_bytes = map_bytes;
        self.waiting.pop_front()
    }

    /// Ends the round and the claim of a log.
    pub fn release(&mut self, compaction: &Compaction) {
        self.claimed.remove(&compaction.partition.id);
        self.map_bytes -= compaction.map_size.bytes;
    }

    fn claims_in(&self, directory: &Arc<Directory>) -> impl Iterator<Item = &Claim> {
        self.claimed.values().filter(|claim| Arc::ptr_eq(&claim.directory, directory))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::partitions::test_partition::{numbered, settings};

    #[test]
    fn rounds_wait_in_order_for_memory_and_for_threads() {
        let settings = settings().for_process(4, None);
        let mut queue = CompactionQueue::default();
        for (number, mebibytes) in (0..).zip([100, 100, 1, 1]) {
            // Each of these has a directory of its own.
            let partition = numbered("t", number, settings.topic_defaults.clone());
            let map_size = MapSize { bytes: mebibytes << 20, load_factor: 0.9 };
            assert!(queue.claim(Compaction { partition, map_size }, 1, &settings));
        }
        let first = queue.begin(&settings).expect("nothing runs");
        assert!(queue.begin(&settings).is_none(), "128 MiB do not hold two large maps");
        queue.release(&first);
        assert!(!queue.is_claimed(&first.partition));
        let begun = std::iter::from_fn(|| queue.begin(&settings)).map(|it| it.partition.id.partition);
        assert_eq!(begun.collect::<Vec<_>>(), [1, 2], "there are two threads");
    }
}
