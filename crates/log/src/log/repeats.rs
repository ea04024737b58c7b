//! Finds batches that a producer sends again, and that the producer state does not have.
//!
//! A producer that has no response sends up to five batches again. The state of a loaded log has only the last batch of
//! each producer, because Kafka's snapshots have no more. For older ones, Kafka responds OUT_OF_ORDER_SEQUENCE_NUMBER, and
//! the producer ends or writes the records twice. This log looks for them among its newest batches.
//!
//! A producer may also have been forgotten because of a limit. Then its batches are searched in the offsets that the
//! state suspects:
//!
//! | The log has | Result |
//! |---|---|
//! | the same batch | the response has the original offsets |
//! | no batch of the producer, or only earlier ones | the batch is new |
//! | a batch of the producer that may be a later one | refused |
//! | too many batches to search, or gaps from retention or compaction | refused, unless the timestamp shows that it is new |

use std::ops::Range;

use klamm_records::BatchHeader;

use super::Log;
use super::append::AppendError;
use crate::disk::OpenMode;
use crate::fault::{DiskFault, DiskOp, LogFault};
use crate::format::file_name::FileKind;
use crate::producer::entry::{BATCHES_KEPT, BatchMetadata};
use crate::producer::first_timestamp;
use crate::segment::Segment;
use crate::segment::scan::BatchHead;

/// Maximum distance from the producer's oldest known batch. Headers are read one by one, while the partition waits.
const OFFSETS_MAX: i64 = 5_000;

/// Maximum number of headers that are read for one batch, for the same reason.
const HEADERS_MAX: usize = 10_000;

/// The search for one batch.
struct Search<'a> {
    wanted: &'a BatchHeader,
    headers_left: usize,
    found: Option<BatchMetadata>,
    /// The first offset of the oldest batch that the producer may have sent after the wanted one.
    later_offset: Option<i64>,
}

impl Log {
    /// The batch with the producer and the sequence numbers of `header`, if it lies before those that are remembered.
    pub(super) fn find_repeat(&self, header: &BatchHeader) -> Result<Option<BatchMetadata>, AppendError> {
        let Some(entry) = self.producers.get(header.producer_id) else { return Ok(None) };
        let Some(oldest) = entry.batches().first() else { return Ok(None) };
        let is_before =
            header.producer_epoch == entry.epoch && header.last_sequence() < oldest.first_sequence();
        if !is_before || entry.batches().len() == BATCHES_KEPT {
            return Ok(None);
        }
        match self.find_before(header, oldest.first_offset()) {
            Some(found) => Ok(Some(found)),
            // The producer may have been forgotten between two batches that it had in flight.
            None => self.find_repeat_of_forgotten(header),
        }
    }

    /// The earlier copy of a batch whose producer was forgotten; `None` if the batch is new.
    pub(super) fn find_repeat_of_forgotten(
        &self,
        header: &BatchHeader,
    ) -> Result<Option<BatchMetadata>, AppendError> {
        let producer_id = header.producer_id;
        let mut search = Search::new(header);
        let mut is_in_doubt = false;
        for suspicion in self.producers.suspicions(header) {
            let offsets = *suspicion.offsets.start()..suspicion.offsets.end().saturating_add(1);
            let is_written = offsets.end <= self.ends.written.offset;
            let searched = self.search(&mut search, offsets);
            if search.found.is_some() {
                return Ok(search.found);
            }
            match searched {
                Ok(is_complete) if is_written => is_in_doubt |= suspicion.is_old && !is_complete,
                // Damage does not pass, so a retry would not help.
                Err(LogFault::Malformed { .. }) => is_in_doubt |= suspicion.is_old,
                _ => return Err(AppendError::SearchFailed { producer_id }),
            }
        }
        if let Some(found) = search.later_offset.and_then(|offset| self.find_before(header, offset)) {
            return Ok(Some(found));
        }
        // A producer is not forgotten during a transaction, and ends it only when it has all responses. An error could also
        // stop an application for long, because it gets the same producer id after a restart.
        let may_be_repeated = is_in_doubt || search.later_offset.is_some();
        if may_be_repeated && !header.attributes.is_transactional() {
            return Err(AppendError::ProducerForgotten { producer_id });
        }
        Ok(None)
    }

    /// Faults of the disk count as absence: the batch is refused then.
    fn find_before(&self, header: &BatchHeader, end: i64) -> Option<BatchMetadata> {
        let mut search = Search::new(header);
        self.search(&mut search, (end - OFFSETS_MAX).max(self.ends.log_start)..end).ok()?;
        search.found
    }

    /// Searches until the batch is found. Returns whether all batches that the log ever had at these offsets were seen.
    fn search(&self, search: &mut Search<'_>, offsets: Range<i64>) -> Result<bool, LogFault> {
        let first = self.segments.partition_point(|segment| segment.base_offset() <= offsets.start);
        let mut next_offset = offsets.start;
        let mut has_gap = false;
        for segment in &self.segments[first.saturating_sub(1)..] {
            if segment.base_offset() >= offsets.end || search.is_over() {
                break;
            }
            let Some(start) = segment.find(offsets.start, segment.size())? else { continue };
            segment.walk(start.position, segment.size(), |head| {
                if head.base_offset >= offsets.end {
                    return Ok(false);
                }
                // Compaction does not change the first and the last offset of a batch that it keeps.
                has_gap |= head.base_offset > next_offset;
                next_offset = head.last_offset + 1;
                search.see(segment, head)?;
                Ok(!search.is_over())
            })?;
        }
        Ok(!has_gap && next_offset >= offsets.end)
    }
}

impl<'a> Search<'a> {
    fn new(wanted: &'a BatchHeader) -> Search<'a> {
        Search { wanted, headers_left: HEADERS_MAX, found: None, later_offset: None }
    }

    fn is_over(&self) -> bool {
        self.found.is_some() || self.headers_left == 0
    }

    fn see(&mut self, segment: &Segment, head: &BatchHead) -> Result<(), LogFault> {
        self.headers_left -= 1;
        if head.producer_id != self.wanted.producer_id {
            return Ok(());
        }
        let stored = read_header(segment, head)?;
        if stored.attributes.is_control() {
            return Ok(());
        }
        if is_same(&stored, self.wanted) {
            self.found = Some(BatchMetadata {
                last_sequence: stored.last_sequence(),
                last_offset: stored.last_offset(),
                offset_delta: stored.last_offset_delta,
                timestamp: stored.max_timestamp,
            });
        } else if !is_earlier(&stored, self.wanted) {
            self.later_offset = Some(self.later_offset.unwrap_or(i64::MAX).min(stored.base_offset));
        }
        Ok(())
    }
}

fn read_header(segment: &Segment, head: &BatchHead) -> Result<BatchHeader, LogFault> {
    let mut bytes = [0; BatchHeader::SIZE];
    let read = segment.file(OpenMode::Read)?.read_exact_at(&mut bytes, u64::from(head.position));
    read.map_err(|source| DiskFault::new(DiskOp::Read, segment.path(FileKind::Log), source))?;
    Ok(BatchHeader::read(&bytes))
}

fn is_same(header: &BatchHeader, wanted: &BatchHeader) -> bool {
    let numbers = |it: &BatchHeader| (it.producer_epoch, it.base_sequence, it.last_sequence());
    numbers(header) == numbers(wanted)
}

/// Whether the producer has certainly sent the records of `stored` before those of `wanted`.
fn is_earlier(stored: &BatchHeader, wanted: &BatchHeader) -> bool {
    if stored.producer_epoch == wanted.producer_epoch {
        // Sequences wrap to 0 after the largest int32.
        let ahead = wanted.base_sequence.wrapping_sub(stored.last_sequence()) & i32::MAX;
        return (1..=i32::MAX / 2).contains(&ahead);
    }
    // After an error, a client sends its unanswered batches again with the next epoch.
    stored.producer_epoch < wanted.producer_epoch && stored.max_timestamp < first_timestamp(wanted)
}

#[cfg(test)]
mod tests;
