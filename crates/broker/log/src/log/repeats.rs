//! Finds batches that a producer sends again, and that the producer state does not have.
//!
//! A producer that has no response sends up to five batches again. The state of a loaded log has only the last batch of
//! each producer, because Kafka's snapshots have no more. For older ones, Kafka responds OUT_OF_ORDER_SEQUENCE_NUMBER, and
//! the producer ends or writes the records twice. This log looks for them among its newest batches.
//!
//! A producer may also have been forgotten because of a limit. Then its batch is compared with the numbers of its last
//! batches, which the log keeps. Segments are read only if the producer has sent these sequence numbers before.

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

/// A search goes back in steps of this number of offsets, because a segment can be read only forwards.
const STEP_OFFSETS: i64 = 5_000;
/// Number of batches after which a search takes no further step. Headers are read one by one, while the partition waits.
const SEARCHED_MAX: usize = 5_000;

impl Log {
    /// The earlier copy of a batch whose producer is remembered, but whose sequence does not follow the last one.
    pub(super) fn find_repeat(&self, header: &BatchHeader) -> Result<Option<BatchMetadata>, AppendError> {
        let entry = self.producers.get(header.producer_id).filter(|it| it.epoch == header.producer_epoch);
        let remembered = entry.map_or(&[][..], |entry| entry.batches());
        let is_earlier = |oldest: &&BatchMetadata| follows(oldest.first_sequence(), header.last_sequence());
        let Some(oldest) = remembered.first().filter(is_earlier) else { return Ok(None) };
        if let Some(batch) = self.find_among(header, &self.forgotten_batches(header)?)? {
            return Ok(Some(batch));
        }
        if remembered.len() == BATCHES_KEPT {
            return Ok(None);
        }
        self.find_before(header, oldest.first_offset())
    }

    /// Whether a producer is unknown, and the log has forgotten any.
    pub(super) fn may_have_forgotten(&self, producer_id: i64) -> bool {
        !self.producers.forgotten.is_empty() && !self.knows_producer(producer_id)
    }

    /// Whether the producer was forgotten, and had written all its batches before this one by then.
    pub fn has_forgotten_predecessors(&self, header: &BatchHeader) -> bool {
        let forgotten = self.forgotten_batches(header).unwrap_or_default();
        forgotten.last().is_some_and(|last| last.epoch == header.producer_epoch && !leaves_gap(last, header))
    }

    /// Checks a batch of a producer that is not remembered. Returns its earlier copy, or `None` if it may be appended.
    pub(super) fn check_unknown(&self, header: &BatchHeader) -> Result<Option<BatchMetadata>, AppendError> {
        let producer_id = header.producer_id;
        let forgotten = self.forgotten_batches(header)?;
        if let Some(last) = forgotten.last() {
            self.check_order(last, header)?;
        }
        match self.find_among(header, &forgotten)? {
            None if self.producers.forgotten.is_full() => Err(AppendError::TooManyProducers { producer_id }),
            repeated => Ok(repeated),
        }
    }

    /// Refuses an older epoch and a gap after the last batch of a forgotten producer.
    fn check_order(&self, last: &ForgottenBatch, header: &BatchHeader) -> Result<(), AppendError> {
        let producer_id = header.producer_id;
        let epoch = header.producer_epoch;
        if epoch < last.epoch {
            return Err(AppendError::InvalidProducerEpoch { producer_id, epoch, current_epoch: last.epoch });
        }
        // Otherwise the producer may have filled the gap, and have expired since then.
        let is_certain = epoch == last.epoch && self.producers.forgotten.is_complete_after(last);
        if is_certain && leaves_gap(last, header) {
            let sequence = header.base_sequence;
            return Err(AppendError::OutOfOrderSequence {
                producer_id,
                sequence,
                last_sequence: last.last_sequence,
            });
        }
        Ok(())
    }

    /// The last batches of the producer when it was forgotten, back to one before `header` at least.
    fn forgotten_batches(&self, header: &BatchHeader) -> Result<Vec<ForgottenBatch>, AppendError> {
        let producer_id = header.producer_id;
        let batches = self.producers.forgotten.of(producer_id, |batch| !is_reached(batch, header));
        batches.map_err(|_| AppendError::SearchFailed { producer_id })
    }

    /// The earlier copy of a batch; `None` if the batch follows all the `forgotten` ones of its producer.
    fn find_among(
        &self,
        header: &BatchHeader,
        forgotten: &[ForgottenBatch],
    ) -> Result<Option<BatchMetadata>, AppendError> {
        let producer_id = header.producer_id;
        let mut later = Vec::new();
        for forgotten in forgotten.iter().filter(|batch| is_reached(batch, header)) {
            if self.is_replaced(forgotten).map_err(|_| AppendError::SearchFailed { producer_id })? {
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
            [oldest, ..] => match self.find_before(header, oldest.first_offset())? {
                Some(batch) => Ok(Some(batch)),
                None => Err(AppendError::ProducerForgotten { producer_id }),
            },
        }
    }

    /// Whether the log has another batch in the place of this one. The file of forgotten producers may be older than a
    /// truncation by Kafka. To acknowledge a batch because of it would lose records.
    fn is_replaced(&self, forgotten: &ForgottenBatch) -> Result<bool, LogFault> {
        let offset = forgotten.last_offset;
        let below = self.segments.partition_point(|segment| segment.base_offset() <= offset);
        let is_written = offset < self.ends.written.offset;
        let Some(segment) = self.segments[..below].last().filter(|_| is_written) else { return Ok(false) };
        // Compaction leaves gaps, but does not change the offsets and sequences of a batch that it keeps.
        let head = segment.find(offset, segment.size())?.filter(|head| head.base_offset <= offset);
        let Some(head) = head else { return Ok(false) };
        if head.last_offset == offset && head.is_epoch_placeholder() {
            return Ok(false);
        }
        if head.producer_id != forgotten.producer_id || head.last_offset != offset {
            return Ok(true);
        }
        let stored = read_header(segment, head.position)?;
        Ok(stored.producer_epoch != forgotten.epoch || stored.last_sequence() != forgotten.last_sequence)
    }

    /// Searches the batches before `end`, the nearest ones first.
    fn find_before(&self, header: &BatchHeader, mut end: i64) -> Result<Option<BatchMetadata>, AppendError> {
        let mut searched = 0;
        let later = self.segments.partition_point(|segment| segment.base_offset() < end);
        for segment in self.segments[..later].iter().rev() {
            let first = segment.base_offset().max(self.ends.log_start);
            while first < end && searched < SEARCHED_MAX {
                let from = first.max(end - STEP_OFFSETS);
                // A step through a gap of compaction reads a header too.
                searched += 1;
                let found = find_in(segment, header, from..end, &mut searched);
                let found =
                    found.map_err(|_| AppendError::SearchFailed { producer_id: header.producer_id })?;
                if found.is_some() {
                    return Ok(found);
                }
                end = from;
            }
        }
        Ok(None)
    }
}

/// Whether a forgotten batch has the first sequence of `header`, or later ones.
fn is_reached(forgotten: &ForgottenBatch, header: &BatchHeader) -> bool {
    forgotten.epoch == header.producer_epoch && !follows(header.base_sequence, forgotten.last_sequence)
}

/// Whether sequences are missing between the two batches.
fn leaves_gap(last: &ForgottenBatch, header: &BatchHeader) -> bool {
    let next = last.last_sequence.wrapping_add(1) & i32::MAX;
    follows(header.base_sequence, next)
}

/// Adds the number of batches that it reads to `searched`.
fn find_in(
    segment: &Segment,
    wanted: &BatchHeader,
    offsets: Range<i64>,
    searched: &mut usize,
) -> Result<Option<BatchMetadata>, LogFault> {
    let Some(start) = segment.find(offsets.start, segment.size())? else { return Ok(None) };
    let mut found = None;
    segment.walk(start.position, segment.size(), |head| {
        if head.base_offset >= offsets.end {
            return Ok(false);
        }
        *searched += 1;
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
