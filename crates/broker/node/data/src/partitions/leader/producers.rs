//! The producers that a partition remembers (Kafka: `Partition.activeProducerState`, `UnifiedLog`).

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use klamm_base::ErrorCode;
use klamm_log::{ProducerEntry, ProducerTally};

use crate::partitions::Partition;

/// Room for batches of forgotten producers, 40 bytes each, for each producer that may be remembered.
const FORGOTTEN_BATCHES_PER_PRODUCER: usize = 2;
/// The room of a broker whose limit of producers is low.
const FORGOTTEN_BATCHES_MIN: usize = 100_000;

/// The bound on the producers of all partitions (`klamm.max.producer.ids`).
#[derive(Debug)]
pub struct ProducersBound {
    tally: Arc<ProducerTally>,
    max: usize,
    /// Number of producers from which on some are forgotten again.
    next: AtomicUsize,
    is_forgetting: AtomicBool,
}

impl ProducersBound {
    pub fn new(max: usize) -> ProducersBound {
        let forgotten_batches_max =
            max.saturating_mul(FORGOTTEN_BATCHES_PER_PRODUCER).max(FORGOTTEN_BATCHES_MIN);
        ProducersBound {
            tally: Arc::new(ProducerTally::with_forgotten_batches_max(forgotten_batches_max)),
            max,
            next: AtomicUsize::new(max),
            is_forgetting: AtomicBool::new(false),
        }
    }

    pub fn tally(&self) -> &Arc<ProducerTally> {
        &self.tally
    }

    /// There are too many. Two atomic reads.
    pub fn is_passed(&self) -> bool {
        self.tally.count() > self.next.load(Ordering::Relaxed)
    }

    /// There are twice as many as there may be. Two atomic reads.
    pub fn is_far_passed(&self) -> bool {
        self.tally.count() > self.next.load(Ordering::Relaxed).saturating_add(self.max)
    }

    /// Forgets the producers that have been silent for longest, a quarter of the maximum in addition to the surplus,
    /// so that all partitions need not be searched again soon. Returns at once while another thread does this. Must
    /// be called without any lock.
    pub fn enforce(&self, partitions: &[Arc<Partition>]) {
        if self.is_forgetting.swap(true, Ordering::Acquire) {
            return;
        }
        // In another order than requests: one that writes to many partitions would otherwise wait at each of them.
        let mut partitions: Vec<_> = partitions.iter().collect();
        let order = BuildHasherDefault::<DefaultHasher>::default();
        partitions.sort_by_cached_key(|partition| order.hash_one(partition.id));
        // Capacity for all, because a partition is locked while marks are added.
        let mut marks = Vec::with_capacity(self.tally.count() + self.max / 4);
        partitions.iter().for_each(|partition| partition.silent_since(&mut marks));
        let surplus = (self.tally.count().saturating_sub(self.max) + self.max / 4).min(marks.len());
        if surplus > 0 {
            let (before, mark, _) = marks.select_nth_unstable(surplus - 1);
            let mark = *mark;
            let mut at_mark = 1 + before.iter().filter(|before| **before == mark).count();
            for partition in &partitions {
                at_mark -= partition.forget_silent(mark, at_mark);
            }
        }
        // Producers with open transactions are kept, so another search at once would find none.
        let left = self.tally.count();
        let next = if left > self.max { left + self.max / 4 } else { self.max };
        self.next.store(next, Ordering::Relaxed);
        self.is_forgetting.store(false, Ordering::Release);
    }
}

impl Partition {
    /// All producers by id, on the leader and on followers.
    ///
    /// # Errors
    /// `KAFKA_STORAGE_ERROR` when the log has failed, `UNKNOWN_TOPIC_OR_PARTITION` when it was given up.
    pub fn producers(&self) -> Result<Vec<(i64, ProducerEntry)>, ErrorCode> {
        let state = self.lock();
        state.check_log()?;
        Ok(state.log.producers().map(|(id, entry)| (id, entry.clone())).collect())
    }

    /// Counts the producers of this partition in `tally`, together with those of other partitions.
    pub(crate) fn count_producers_in(&self, tally: &Arc<ProducerTally>) {
        self.lock().log.count_producers_in(tally.clone());
    }

    fn silent_since(&self, marks: &mut Vec<u64>) {
        marks.extend(self.lock().log.producers_silent_since());
    }

    fn forget_silent(&self, mark: u64, at_mark: usize) -> usize {
        self.lock().log.forget_silent_producers(mark, at_mark)
    }

    /// Forgets producers that have been silent for long.
    pub fn remove_expired_producers(&self, now_ms: i64) {
        self.lock().log.remove_expired_producers(now_ms);
    }
}
