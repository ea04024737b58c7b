//! What the work on a partition has found to be wrong, for the health of the node.

use klamm_base::{Mono, Now};
use klamm_log::{LogConfig, LogFault};

/// Timestamps that differ less from the broker's clock cause no warning: the clocks of clients differ, and brokers accept
/// such records by default (`message.timestamp.after.max.ms`).
pub(super) const TOLERATED_MS: i64 = 3_600_000;

#[derive(Clone, Default)]
pub struct Troubles {
    /// The log has an unreadable batch, so the cleaner skips it.
    pub uncleanable: Option<LogFault>,
    pub expired_batch: Option<ExpiredBatch>,
    pub future_segment: Option<FutureSegment>,
}

/// A batch that was older than the retention when it arrived.
#[derive(Clone, Copy)]
pub struct ExpiredBatch {
    pub timestamp_ms: i64,
    pub(super) arrived: Mono,
}

/// The segment at which retention or compaction stops, because its largest timestamp is in the future.
#[derive(Clone, Copy)]
pub struct FutureSegment {
    pub offset: i64,
    pub timestamp_ms: i64,
}

impl ExpiredBatch {
    /// `None` unless retention may delete the batch at once. A compacted topic with a retention holds windows of state,
    /// which expire on purpose when an application processes old records.
    pub(super) fn of(timestamp_ms: i64, config: &LogConfig, now: Now) -> Option<ExpiredBatch> {
        let is_old = now.wall_ms.saturating_sub(timestamp_ms) > config.retention_ms.max(TOLERATED_MS);
        let expires =
            is_old && timestamp_ms >= 0 && config.retention_ms >= 0 && config.delete && !config.compact;
        expires.then_some(ExpiredBatch { timestamp_ms, arrived: now.mono })
    }
}
