//! Aborted transactions and timestamps in remote segments.

use std::ops::Range;

use bytes::Bytes;
use klamm_log::format::time_index::{self, TimeEntry};
use klamm_log::format::transaction_index::{self, AbortedTxn};
use klamm_log::{AbortedTransaction, TimestampOffset};
use klamm_records::{AnyBatch, Limits, Scratch};

use super::{ReadFault, Reader, SEARCH_QUARTERS};
use crate::history::Extent;
use crate::objects::IndexKind;

impl Reader<'_> {
    /// Adds the aborted transactions that overlap `offsets`. Returns the offset from which the caller must
    /// continue with the markers in local segments, unless no later one can matter.
    ///
    /// # Errors
    /// [`ReadFault`]
    pub fn aborted(
        &mut self,
        offsets: Range<i64>,
        found: &mut Vec<AbortedTransaction>,
    ) -> Result<Option<i64>, ReadFault> {
        let mut offset = offsets.start;
        let mut share = self.share(SEARCH_QUARTERS);
        while offset < self.local_start {
            let extent =
                self.history.extent_at(self.segments, offset).ok_or(ReadFault::NoSegment { offset })?;
            offset = extent.offsets.end;
            if extent.segment.has_no_aborts {
                continue;
            }
            let index = self.index(extent.segment, IndexKind::Transactions, &mut share)?;
            let entries = index.as_chunks::<{ transaction_index::ENTRY_BYTES }>().0;
            // The entries are sorted by `last_offset`, which is the offset of the abort marker.
            let is_before_extent = |entry: &_| {
                AbortedTxn::read(entry).is_ok_and(|aborted| aborted.last_offset < extent.offsets.start)
            };
            let first = entries.partition_point(is_before_extent);
            for entry in &entries[first..] {
                let Ok(aborted) = AbortedTxn::read(entry) else { continue };
                if aborted.last_offset >= extent.offsets.end {
                    break;
                }
                let AbortedTxn { producer_id, first_offset, last_stable_offset, .. } = aborted;
                if first_offset < offsets.end {
                    found.push(AbortedTransaction { producer_id, first_offset });
                }
                // All transactions that began before the end of the range had ended at this marker.
                if last_stable_offset >= offsets.end {
                    return Ok(None);
                }
            }
        }
        Ok(Some(offset))
    }

    /// An offset from `offset` on before which all records are older than `timestamp`. It is at or after the
    /// local log start if the store has no newer record below that.
    ///
    /// # Errors
    /// [`ReadFault`]
    pub fn skip_older(&mut self, mut offset: i64, timestamp: i64) -> Result<i64, ReadFault> {
        let mut share = self.share(SEARCH_QUARTERS);
        while offset < self.local_start {
            let Extent { segment, offsets } =
                self.history.extent_at(self.segments, offset).ok_or(ReadFault::NoSegment { offset })?;
            if segment.max_timestamp >= timestamp {
                let index = self
                    .index(segment, IndexKind::Time, &mut share)
                    .inspect_err(|fault| self.make_room(fault, &share))?;
                let entries = index.as_chunks::<{ time_index::ENTRY_BYTES }>().0;
                let older_count =
                    entries.partition_point(|entry| TimeEntry::read(entry).timestamp < timestamp);
                let last_older = entries[..older_count].last();
                let skipped = last_older.map_or(0, |entry| TimeEntry::read(entry).relative_offset);
                offset = offset.max(segment.start.saturating_add(skipped.into()));
                if offset < offsets.end {
                    break;
                }
            }
            offset = offsets.end;
        }
        Ok(offset)
    }
}

/// The first record in checked batches from `offset` on whose timestamp is at least `timestamp`. Decompresses
/// them.
///
/// # Errors
/// The first offset of a batch whose records cannot be read.
pub fn first_at_or_after(
    pieces: &[Bytes],
    (offset, timestamp): (i64, i64),
    scratch: &mut Scratch,
) -> Result<Option<TimestampOffset>, i64> {
    let batches = pieces.iter().flat_map(|piece| klamm_records::Batches::new(piece)).map_while(Result::ok);
    for batch in batches.filter(|batch| batch.max_timestamp() >= timestamp && batch.last_offset() >= offset) {
        // A batch of the old formats is not decoded: it counts as one record.
        let AnyBatch::V2(view) = batch else {
            return Ok(Some(TimestampOffset {
                timestamp: batch.max_timestamp(),
                offset: batch.last_offset(),
                leader_epoch: None,
            }));
        };
        let base_offset = view.header().base_offset;
        let leader_epoch = Some(view.header().partition_leader_epoch);
        let mut records = view.records(scratch, &Limits::default()).map_err(|_| base_offset)?;
        while let Some(record) = records.next_time() {
            let record = record.map_err(|_| base_offset)?;
            if record.timestamp >= timestamp && record.offset >= offset {
                return Ok(Some(TimestampOffset {
                    timestamp: record.timestamp,
                    offset: record.offset,
                    leader_epoch,
                }));
            }
        }
    }
    Ok(None)
}
