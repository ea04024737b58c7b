//! Keeps the beginnings of leader epochs for the copies of a log (ADR 0021).
//!
//! A new replica learns where the epochs begin only from the batches that it copies. If compaction has removed the first
//! batch of an epoch, it sees that epoch begin too late. As the leader, it would then let a returning replica keep
//! uncommitted records of the epoch before. Only a replica that has not passed the next remaining batch can have those.
//!
//! | The other copies | The first batch of an epoch, if none of its records stays |
//! |---|---|
//! | may end before the next remaining batch | stays as a placeholder, however long that takes |
//! | have all passed it | is removed, as in Kafka. The log's [`Removals`](crate::Removals) then reach beyond the next batch, so a copy that was overlooked begins again |

use crate::segment::scan::BatchHead;

/// What a round knows about the epochs of the batches so far. Batches must come in order.
#[derive(Debug, Default)]
pub struct EpochStarts {
    /// The epoch of the last batch that has stayed. It begins at 0, because no epoch ends where that one begins.
    kept_epoch: i32,
    /// The first batch of an epoch was removed after that batch.
    has_open_gap: bool,
    /// No epoch begins too late from this offset on; 0 if the present group has lost no first batch.
    pub removed_end: i64,
}

impl EpochStarts {
    /// Whether this would be the first batch of its epoch in the new log.
    pub fn is_first(&self, batch: &BatchHead) -> bool {
        batch.leader_epoch > self.kept_epoch
    }

    pub fn removed(&mut self, batch: &BatchHead) {
        self.has_open_gap |= self.is_first(batch);
    }

    pub fn kept(&mut self, batch: &BatchHead) {
        self.kept_epoch = self.kept_epoch.max(batch.leader_epoch);
        self.close_gap(batch.base_offset + 1);
    }

    /// Ends a gap with a batch that begins before `end`.
    pub fn close_gap(&mut self, end: i64) {
        if std::mem::take(&mut self.has_open_gap) {
            self.removed_end = self.removed_end.max(end);
        }
    }
}
