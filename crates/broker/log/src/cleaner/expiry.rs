//! Which expired tombstones and transaction markers a round may remove, and what it has done to them.
//!
//! A copy of the log that has an old value and never gets its tombstone keeps the key for ever. One that has the records of a
//! transaction and never gets its marker leaves the transaction open, until the producer's next marker ends it.

use crate::format::removals::Postponed;

/// How far the other copies of a log have come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RemovalBounds {
    /// No copy needs the tombstones and markers below this offset.
    pub all_copies: i64,
    /// The same without the copies that make no progress.
    pub active_copies: i64,
    /// Maximum time from the expiry of a tombstone or marker for which it waits for a copy that makes no progress.
    pub wait_max_ms: i64,
}

impl RemovalBounds {
    /// For a log without other copies.
    pub const NONE: RemovalBounds =
        RemovalBounds { all_copies: i64::MAX, active_copies: i64::MAX, wait_max_ms: 0 };

    /// Whether tombstones and markers below `end` that have expired at `horizon_ms` may be removed.
    pub fn allow(&self, end: i64, horizon_ms: i64, now_ms: i64) -> bool {
        let is_overdue = horizon_ms.saturating_add(self.wait_max_ms) <= now_ms;
        end <= self.active_copies && (end <= self.all_copies || is_overdue)
    }
}

/// The expired tombstones and markers that a round has found so far.
#[derive(Clone, Copy, Debug, Default)]
pub struct Expired {
    /// The offset after the last removed one; 0 without any.
    pub removed_end: i64,
    pub postponed: Postponed,
}

impl Expired {
    /// Counts those of a batch that ends before `end`. Batches must come in order.
    pub fn add(&mut self, count: u64, end: i64, horizon_ms: i64, are_removed: bool) {
        if count == 0 {
            return;
        }
        if are_removed {
            self.removed_end = end;
        } else {
            self.postponed.count += count;
            self.postponed.end = end;
            self.postponed.horizon_ms = self.postponed.horizon_ms.max(horizon_ms);
        }
    }
}
