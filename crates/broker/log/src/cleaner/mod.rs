//! Compaction: keeps the newest record of each key (Kafka: `LogCleaner`, `Cleaner`).
//!
//! ```text
//! 0 ──── clean ────┬──── dirty ────┬──── uncleanable ────► end
//!                  │               └ active segment, open transactions, records younger than min.compaction.lag.ms
//!                  └ first dirty offset, in cleaner-offset-checkpoint
//! ```
//!
//! A round reads the dirty part into a map from keys to their newest offsets. Then it writes all segments below the
//! uncleanable part again, without the records that the map shows to be outdated. Offsets and order do not change. Only
//! the last step needs the partition's lock; steps 3 to 5 are repeated for each group of segments that fit into one:
//!
//! 1. [`LogView::cleanable`](crate::LogView::cleanable) – whether the log is due, and which part of it.
//! 2. [`Cleaning::start`] – reads the keys.
//! 3. [`Groups::write_next`] – writes a new segment under a `.cleaned` name, next to the old ones.
//! 4. [`Cleaned::rename`] – renames the new ones to `.swap`, the old ones to `.deleted`, then the new ones to their final
//!    names. After a crash before the first of these renames the log has the old segments, after a later one the new ones.
//! 5. [`Log::exchange`](crate::Log::exchange) – replaces the segments in memory.
//!
//! * [`cleanable`] – step 1
//! * [`dirty_keys`] – reads the dirty part into an [`offset_map`]
//! * [`transactions`] – which batches were aborted, which markers are still needed
//! * [`expiry`] – which expired tombstones and markers other copies of the log still need
//! * [`epoch_starts`] – which first batches of leader epochs they still need
//! * [`groups`] – step 3, one group after the other, by [`rewrite`]; [`exchange`] – steps 4 and 5
//!
//! After the last group, [`Groups::finish`] and [`Log::set_postponed`](crate::Log::set_postponed) store which expired
//! tombstones and markers have stayed.
//!
//! Batches of magic 0 and 1 are written again as magic 2.

mod cleanable;
mod dirty_keys;
mod epoch_starts;
mod exchange;
mod expiry;
mod groups;
mod offset_map;
mod rewrite;
mod transactions;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use klamm_records::{AnyBatch, BatchView, CodecFault, Limits, RecordFault, Scratch};

pub use self::cleanable::{CleanRules, Cleanable};
pub use self::exchange::Cleaned;
pub use self::expiry::RemovalBounds;
pub use self::groups::Groups;
pub use self::offset_map::MapSize;
use crate::fault::LogFault;
use crate::log::Log;
use crate::log::removals::RemovalState;
use crate::segment::Segment;
use crate::segment::scan::BatchHead;
use crate::writer::LogQueue;

/// The last record of an active producer. Its batch is kept, so that sequence number and epoch can be recovered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct LastRecord {
    /// `None` when the producer has written transaction markers only.
    data_offset: Option<i64>,
    epoch: i16,
}

/// One round on one log, not started yet.
pub struct Cleaning {
    log_queue: Arc<LogQueue>,
    /// The clean and the dirty part.
    segments: Vec<Arc<Segment>>,
    /// All segments of the log: a transaction that begins in `segments` may end behind them.
    all: Arc<Vec<Arc<Segment>>>,
    segment_bytes: u32,
    segment_index_bytes: u32,
    index_interval_bytes: u32,
    /// Maximum size of a new segment.
    size_max: u32,
    high_watermark: i64,
    producers: BTreeMap<i64, LastRecord>,
    cleanable: Cleanable,
    /// The content of the log's file, also after the round has changed it.
    removal_state: RemovalState,
}

impl Log {
    /// Prepares a round. `high_watermark` is the current one.
    pub fn cleaning(&self, cleanable: Cleanable, high_watermark: i64) -> Cleaning {
        let last = self.producers().map(|(producer_id, entry)| {
            let data_offset = entry.last_batch().map(|batch| batch.last_offset);
            (producer_id, LastRecord { data_offset, epoch: entry.epoch })
        });
        Cleaning {
            producers: last.collect(),
            log_queue: self.log_queue().clone(),
            segments: self.segments_below(cleanable.first_uncleanable),
            all: self.segments().clone(),
            segment_bytes: self.config().segment_bytes,
            segment_index_bytes: self.config().segment_index_bytes,
            index_interval_bytes: self.config().index_interval_bytes,
            // Positions are int32. As in Kafka, `segment.bytes` is no limit: a batch can grow when it is rewritten.
            size_max: i32::MAX as u32,
            high_watermark,
            cleanable,
            removal_state: self.removal_state,
        }
    }
}

impl Cleaning {
    /// Reads the keys of the dirty part. The round is aborted when the log is deleted, and when `is_over` is set: a large log
    /// takes minutes, and the node does not wait for that when it stops.
    ///
    /// # Errors
    /// [`LogFault`]: of the disk, or of a batch that cannot be read.
    pub fn start<'a>(
        self,
        rules: &CleanRules,
        now_ms: i64,
        is_over: &'a AtomicBool,
    ) -> Result<Groups<'a>, LogFault> {
        let abort = Abort { is_over, log_queue: self.log_queue.clone() };
        Groups::new(self, rules, now_ms, abort)
    }
}

/// Why a round ends early.
struct Abort<'a> {
    is_over: &'a AtomicBool,
    log_queue: Arc<LogQueue>,
}

impl Abort<'_> {
    fn is_set(&self) -> bool {
        self.is_over.load(Ordering::Relaxed) || self.log_queue.is_gone()
    }
}

/// Reads a batch whose compressed size is within the limit.
fn read_batch(segment: &Segment, head: &BatchHead, limits: &Limits) -> Result<Vec<u8>, LogFault> {
    let limit = limits.decompressed_bytes_max;
    // Incompressible records grow a little, and the header comes on top.
    if u64::from(head.size) > limit + limit / 256 + 1024 {
        return Err(segment.unreadable(head, RecordFault::Codec(CodecFault::TooLarge { limit })));
    }
    segment.read_batch(head)
}

/// Parses `bytes` as a batch of magic 2. A batch of magic 0 or 1 is converted into `upgraded`.
fn batch_in<'a>(
    bytes: &'a [u8],
    upgraded: &'a mut Bytes,
    segment: &Segment,
    head: &BatchHead,
    limits: &Limits,
    scratch: &mut Scratch,
) -> Result<BatchView<'a>, LogFault> {
    match segment.batch_of(bytes, head)? {
        AnyBatch::V2(batch) => Ok(batch),
        AnyBatch::Legacy(old) => {
            *upgraded = old.upgrade(limits, scratch).map_err(|why| segment.unreadable(head, why))?;
            Ok(BatchView::parse(upgraded).expect("a batch that was just built"))
        }
    }
}
