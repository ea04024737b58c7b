//! Finds batches that a producer sends again, and that the producer state does not have.
//!
//! A producer that has no response sends up to five batches again. The state of a loaded log has only the last batch of
//! each producer, because Kafka's snapshots have no more. For older ones, Kafka responds OUT_OF_ORDER_SEQUENCE_NUMBER, and
//! the producer ends or writes the records twice. This log looks for them among its newest batches.
//!
//! A producer may also have been forgotten because of a limit. Then its batch is compared with the numbers of its last
//! batches, which the log keeps. The disk is read only if the producer has sent these sequence numbers before.

use std::ops::Range;

use klamm_records::BatchHeader;

use super::Log;
use super::append::AppendError;
use crate::disk::OpenMode;
use crate::fault::{DiskFault, DiskOp, LogFault};
use crate::format::file_name::FileKind;
use crate::format::forgotten_batches::ForgottenBatch;
use crate::producer::entry::{BATCHES_KEPT, BatchMetadata};
use crate::segment::Segment;

/// Maximum distance from the producer's oldest known batch. Headers are read one by one, while the partition waits.
const OFFSETS_MAX: i64 = 5_000;

impl Log {
    /// The batch with the producer and the sequence numbers of `header`, if it lies before those that are remembered.
    /// Faults of the disk count as absence: the batch is refused then.
    pub(super) fn find_repeat(&self, header: &BatchHeader) -> Option<BatchMetadata> {
        let entry = self.producers.get(header.producer_id)?;
        let oldest = entry.batches().first().filter(|_| entry.batches().len() < BATCHES_KEPT)?;
        if header.producer_epoch != entry.epoch || header.last_sequence() >= oldest.first_sequence() {
            return None;
        }
        self.find_before(header, oldest.first_offset())
    }

    /// Whether a producer is unknown, and the log has forgotten any.
    pub(super) fn may_have_forgotten(&self, producer_id: i64) -> bool {
        !self.producers.forgotten.is_empty() && !self.knows_producer(producer_id)
    }

    /// Checks a batch of a producer that is not remembered. Returns its earlier copy, or `None` if it may be appended.
    pub(super) fn check_unknown(
        &self,
        header: &BatchHeader,
        now_ms: i64,
    ) -> Result<Option<BatchMetadata>, AppendError> {
        let producer_id = header.producer_id;
        match self.producers.forgotten.of(producer_id).last() {
            Some(last) if header.producer_epoch < last.epoch => Err(AppendError::InvalidProducerEpoch {
                producer_id,
                epoch: header.producer_epoch,
                current_epoch: last.epoch,
            }),
            Some(_) => self.find_forgotten(header),
            None if self.producers.forgotten.grows_too_fast(now_ms) => {
                Err(AppendError::TooManyProducers { producer_id })
            }
            None => Ok(None),
        }
    }

    /// The earlier copy of a batch; `None` if the batch follows all that its producer had written when it was forgotten.
    ///
    /// A gap is no error here: the producer may have written more since then, and have expired.
    pub(super) fn find_forgotten(&self, header: &BatchHeader) -> Result<Option<BatchMetadata>, AppendError> {
        let producer_id = header.producer_id;
        let mut later = Vec::new();
        for forgotten in self.producers.forgotten.of(producer_id) {
            let is_reached = forgotten.epoch == header.producer_epoch
                && !follows(header.base_sequence, forgotten.last_sequence);
            if !is_reached
                || self.is_replaced(forgotten).map_err(|_| AppendError::SearchFailed { producer_id })?
            {
                continue;
            }
            let batch = forgotten.metadata();
            if batch.first_sequence() == header.base_sequence && batch.last_sequence == header.last_sequence()
            {
                return Ok(Some(batch));
            }
            later.push(batch);
        }
        match later.as_slice() {
            [] => Ok(None),
            // No producer has that many batches in flight, so this one has lost count.
            [.., last] if later.len() == BATCHES_KEPT => Err(AppendError::OutOfOrderSequence {
                producer_id,
                sequence: header.base_sequence,
                last_sequence: last.last_sequence,
            }),
            // The producer was loaded from a snapshot, with only its last batch, before it was forgotten.
            [oldest, ..] => match self.find_before(header, oldest.first_offset()) {
                Some(batch) => Ok(Some(batch)),
                None => Err(AppendError::ProducerForgotten { producer_id }),
            },
        }
    }

    /// Whether the log has another batch in the place of this one. The file of forgotten producers may be older than a
    /// truncation: after a crash, or after a run of Kafka. To acknowledge a batch because of it would lose records.
    fn is_replaced(&self, forgotten: &ForgottenBatch) -> Result<bool, LogFault> {
        let offset = forgotten.last_offset;
        let below = self.segments.partition_point(|segment| segment.base_offset() <= offset);
        let is_written = offset < self.ends.written.offset;
        let Some(segment) = self.segments[..below].last().filter(|_| is_written) else { return Ok(false) };
        // Compaction leaves gaps, but does not change the offsets and sequences of a batch that it keeps.
        let head = segment.find(offset, segment.size())?.filter(|head| head.base_offset <= offset);
        let Some(head) = head else { return Ok(false) };
        if head.producer_id != forgotten.producer_id || head.last_offset != offset {
            return Ok(true);
        }
        let stored = read_header(segment, head.position)?;
        Ok(stored.producer_epoch != forgotten.epoch || stored.last_sequence() != forgotten.last_sequence)
    }

    /// Searches the offsets just before `end`.
    fn find_before(&self, header: &BatchHeader, end: i64) -> Option<BatchMetadata> {
        let from = (end - OFFSETS_MAX).max(self.ends.log_start);
        let later = self.segments.partition_point(|segment| segment.base_offset() < end);
        for segment in self.segments[..later].iter().rev() {
            if let Some(found) = find_in(segment, header, from..end).ok().flatten() {
                return Some(found);
            }
            if segment.base_offset() <= from {
                break;
            }
        }
        None
    }
}

fn find_in(
    segment: &Segment,
    wanted: &BatchHeader,
    offsets: Range<i64>,
) -> Result<Option<BatchMetadata>, LogFault> {
    let Some(start) = segment.find(offsets.start, segment.size())? else { return Ok(None) };
    let mut found = None;
    segment.walk(start.position, segment.size(), |head| {
        if head.base_offset >= offsets.end {
            return Ok(false);
        }
        if head.producer_id != wanted.producer_id {
            return Ok(true);
        }
        found = Some(read_header(segment, head.position)?).filter(|header| is_same(header, wanted));
        Ok(found.is_none())
    })?;
    Ok(found.map(|header| BatchMetadata {
        last_sequence: header.last_sequence(),
        last_offset: header.last_offset(),
        offset_delta: header.last_offset_delta,
        timestamp: header.max_timestamp,
    }))
}

fn is_same(header: &BatchHeader, wanted: &BatchHeader) -> bool {
    let numbers = |it: &BatchHeader| (it.producer_epoch, it.base_sequence, it.last_sequence());
    numbers(header) == numbers(wanted) && !header.attributes.is_control()
}

fn read_header(segment: &Segment, position: u32) -> Result<BatchHeader, LogFault> {
    let mut bytes = [0; BatchHeader::SIZE];
    let read = segment.file(OpenMode::Read)?.read_exact_at(&mut bytes, u64::from(position));
    read.map_err(|source| DiskFault::new(DiskOp::Read, segment.path(FileKind::Log), source))?;
    Ok(BatchHeader::read(&bytes))
}

/// Whether `sequence` comes after `earlier`. Sequences wrap to 0 after the largest int32.
fn follows(sequence: i32, earlier: i32) -> bool {
    let ahead = sequence.wrapping_sub(earlier) & i32::MAX;
    (1..=i32::MAX / 2).contains(&ahead)
}

#[cfg(test)]
mod tests;
