//! The read of a consumer. Unlike a search it will be continued, so the cache keeps the rest of its blocks.

use klamm_log::AbortedTransaction;

use super::batches::position_before;
use super::{Batches, FIRST_BATCH_QUARTERS, ReadFault, ReadLimits, Reader, Share};
use crate::cache::{PartKey, Parts, Position, Progress};
use crate::objects::IndexKind;
use crate::objects::load::Part;

/// A read begins at the batch before the wanted one. This is enough for two of the default maximum size.
const TWO_BATCHES_BYTES: usize = 2 << 20;
/// Bytes of batches for each byte of the offset index, with the default `index.interval.bytes`.
const BYTES_PER_INDEX_BYTE: usize = 512;

/// What remote storage has for a consumer.
#[derive(Debug, Default)]
pub struct RemoteRead {
    pub batches: Batches,
    pub aborted: Vec<AbortedTransaction>,
    /// Markers in local segments from this offset on may abort further transactions.
    pub local_markers_from: Option<i64>,
}

impl Reader<'_> {
    /// Like [`Reader::batches`], but loads blocks only when it is this consumer's turn. With
    /// `is_read_committed`, the batches end before the first transaction whose outcome is unknown.
    ///
    /// # Errors
    /// [`ReadFault`], if there is not even one batch.
    pub fn consume(
        &mut self,
        offset: i64,
        limits: ReadLimits,
        is_read_committed: bool,
    ) -> Result<RemoteRead, ReadFault> {
        let position = (self.segments.partition.id, offset);
        let result = self.consume_in_turn(position, limits, is_read_committed);
        // A consumer that cannot continue must not keep others waiting.
        let is_over = match &result {
            Ok(found) => found.batches.offsets.end >= self.local_start.min(limits.upper),
            Err(fault) => *fault != ReadFault::Pending,
        };
        if is_over {
            self.cache.lock().leave(position);
        }
        result
    }

    fn consume_in_turn(
        &mut self,
        position: Position,
        limits: ReadLimits,
        is_read_committed: bool,
    ) -> Result<RemoteRead, ReadFault> {
        let (_, offset) = position;
        let mut share = self.share(FIRST_BATCH_QUARTERS);
        // The queue remembers the size, so the manifest need not stay in memory.
        let is_sized = offset >= self.local_start.min(limits.upper) || self.cache.lock().is_waiting(position);
        let bytes = if is_sized { 0 } else { self.turn_bytes(offset, &mut share)? };
        let turn = self.cache.lock().ask_for_turn(position, bytes, self.now);
        // What is in memory can be read without a turn, so consumers of the same records share its loads.
        share.may_load = turn.is_some();
        let result = self.batches_within(offset, limits, &mut share).and_then(|batches| {
            if is_read_committed && batches.has_transactions {
                return self.with_outcomes(batches);
            }
            Ok(RemoteRead { batches, ..RemoteRead::default() })
        });
        let delivered = result.as_ref().ok().map(|found| &found.batches).filter(|it| !it.pieces.is_empty());
        if turn.is_none() && delivered.is_none() {
            return result;
        }
        let mut parts = turn.unwrap_or_default();
        parts.extend(share.parts);
        parts.extend(self.loads.iter().map(|(key, _)| *key));
        match delivered {
            Some(batches) => self.move_past(position, batches, parts),
            None => self.cache.lock().advance(
                position,
                Progress { next_offset: offset, delivered: 0, parts },
                self.now,
            ),
        }
        result
    }

    /// The memory that a consumer of the segment with this offset usually needs at the same time.
    fn turn_bytes(&mut self, offset: i64, share: &mut Share) -> Result<usize, ReadFault> {
        let segment =
            self.history.extent_at(self.segments, offset).ok_or(ReadFault::NoSegment { offset })?.segment;
        // The first use of a manifest is left to the read, which needs its window.
        let manifest = match self.cached_manifest(segment) {
            Some(manifest) => manifest,
            None => self.manifest(segment, share)?.0,
        };
        let block_bytes = manifest.block_bytes() as usize;
        let size = manifest.size as usize;
        let index = &manifest.indexes[IndexKind::Offset as usize];
        let index_bytes =
            if index.is_empty() { size / BYTES_PER_INDEX_BYTE } else { (index.end - index.start) as usize };
        let bytes = size.min(block_bytes + block_bytes.max(TWO_BATCHES_BYTES)).saturating_add(index_bytes);
        Ok(bytes.min(share.quarters * share.quarter_bytes))
    }

    /// Moves the consumer to the end of the batches, and keeps those of its parts that it still needs.
    fn move_past(&self, position: Position, batches: &Batches, mut parts: Parts) {
        let next_offset = batches.offsets.end;
        let next = self.history.extent_at(self.segments, next_offset).map(|extent| extent.segment);
        let mut cache = self.cache.lock();
        // Until the index is in memory, the next read may begin in any block of its segment.
        let first_block = next.and_then(|segment| {
            let index = cache.peek((segment.id, Part::Index(IndexKind::Offset)))?.clone().into_bytes();
            Some(position_before(&index, next_offset - segment.start) / batches.block_bytes)
        });
        let is_needed = |&(id, part): &PartKey| match part {
            _ if next.is_none_or(|segment| segment.id != id) => cache.is_unused((id, part)),
            Part::Block(number) => number >= first_block.unwrap_or(0),
            Part::Manifest | Part::Index(_) => true,
        };
        let passed: Vec<PartKey> = parts.extract_if(.., |key| !is_needed(key)).collect();
        let delivered = batches.pieces.iter().map(|piece| piece.len()).sum();
        cache.advance(position, Progress { next_offset, delivered, parts }, self.now);
        // The next read may search the same indexes of later segments again.
        for key in passed.into_iter().filter(|(_, part)| matches!(part, Part::Block(_))) {
            cache.mark_passed(key);
        }
    }
}
