//! Reads the dirty part of a log into an [`OffsetMap`] (Kafka: `Cleaner.buildOffsetMap`).

use std::sync::Arc;

use bytes::Bytes;
use klamm_records::{BatchView, Limits, RecordFault, Scratch};

use super::offset_map::{MapSize, OffsetMap};
use super::transactions::CleanedTransactions;
use super::{Abort, batch_in, read_batch};
use crate::disk::OpenMode;
use crate::fault::LogFault;
use crate::segment::Segment;

/// The newest offset of each key between the first dirty offset and [`DirtyKeys::end`].
pub struct DirtyKeys {
    map: OffsetMap,
    first_dirty: i64,
    end: i64,
}

impl DirtyKeys {
    /// An empty map for the dirty part, which ends at `first_uncleanable`.
    pub fn new(first_dirty: i64, first_uncleanable: i64, size: MapSize) -> DirtyKeys {
        let offsets = u64::try_from(first_uncleanable - first_dirty).unwrap_or(0);
        DirtyKeys { map: OffsetMap::new(size, offsets), first_dirty, end: first_dirty }
    }

    /// The first dirty offset of the next round; may lie within a batch.
    pub fn end(&self) -> i64 {
        self.end
    }

    /// Whether the map has no newer record with the same key.
    pub fn is_newest(&self, key: &[u8], offset: i64) -> bool {
        self.map.get(key).is_none_or(|newest| offset >= newest)
    }

    /// Adds the records of a segment. `next_base_offset` is where the next segment begins. False when the map is full;
    /// then [`DirtyKeys::end`] is in this segment.
    pub fn add_segment(
        &mut self,
        segment: &Arc<Segment>,
        next_base_offset: i64,
        limits: &Limits,
        transactions: &mut CleanedTransactions,
        abort: &Abort<'_>,
    ) -> Result<bool, LogFault> {
        let mut scratch = Scratch::default();
        let mut is_full = false;
        segment.walk_in_order(self.start_in(segment)?, next_base_offset, |head| {
            if abort.is_set() {
                return Ok(false);
            }
            if head.last_offset < self.first_dirty {
                return Ok(true);
            }
            let bytes = read_batch(segment, head, limits)?;
            let mut upgraded = Bytes::new();
            let batch = batch_in(&bytes, &mut upgraded, segment, head, limits, &mut scratch)?;
            let is_aborted = transactions.on_batch(&batch, None)?;
            if !is_aborted && !batch.header().attributes.is_control() {
                let added = self.add_batch(&batch, limits, &mut scratch);
                is_full = !added.map_err(|why| segment.unreadable(head, why))?;
            }
            if !is_full {
                self.end = head.last_offset + 1;
            }
            Ok(!is_full)
        })?;
        if !is_full {
            self.end = self.end.max(next_base_offset);
        }
        Ok(!is_full)
    }

    /// Position of a batch at or before the first dirty one.
    fn start_in(&self, segment: &Segment) -> Result<u32, LogFault> {
        if self.first_dirty <= segment.base_offset() || segment.size() == 0 {
            return Ok(0);
        }
        segment.position_near(self.first_dirty, &*segment.file(OpenMode::Read)?, segment.size())
    }

    /// False when the map is full.
    fn add_batch(
        &mut self,
        batch: &BatchView<'_>,
        limits: &Limits,
        scratch: &mut Scratch,
    ) -> Result<bool, RecordFault> {
        let mut records = batch.records(scratch, limits)?;
        while let Some(record) = records.next() {
            let record = record?;
            let Some(key) = record.key.filter(|_| record.offset >= self.first_dirty) else { continue };
            if self.map.is_full() {
                return Ok(false);
            }
            self.map.put(key, record.offset);
            self.end = self.end.max(record.offset + 1);
        }
        Ok(true)
    }
}
