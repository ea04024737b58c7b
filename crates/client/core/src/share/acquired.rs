//! The acquired records of one partition in one response (Kafka: `ShareCompletedFetch`).
//!
//! A response has whole batches, and the ranges of offsets that this member has acquired. Records outside the
//! ranges belong to other members. Acquired offsets without a record, such as those of markers and compacted
//! records, are acknowledged as gaps.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::Bytes;
use klamm_base::{ErrorCode, TopicPartition, Uuid};
use klamm_records::{AnyBatch, Scratch};
use klamm_wire::share_fetch::AcquiredRecords;
use tokio::time::Instant;

use super::acknowledgements::{AcknowledgeType, OffsetRange, Unsent};
use crate::ClientFault;
use crate::consumer::{ConsumedRecord, Fetched, Read, ReadFault};

/// A record that is locked for this member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AcquiredRecord {
    pub record: ConsumedRecord,
    /// 1 for the first delivery.
    pub delivery_count: i16,
}

/// The part of a response that records came from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Source {
    /// Acknowledgements must go to this node, also after the leader has changed.
    pub node: i32,
    pub topic_id: Uuid,
    pub partition: TopicPartition,
    pub received: Instant,
    pub lock_duration: Duration,
}

/// Records that no poll has returned. One batch at a time is decoded.
pub struct Acquired {
    pub source: Source,
    pub decoded: VecDeque<AcquiredRecord>,
    /// The acquired offsets after `decoded`.
    ranges: VecDeque<AcquiredRecords>,
    /// The batches that are not decoded yet.
    rest: Bytes,
}

impl Acquired {
    pub fn new(source: Source, mut ranges: Vec<AcquiredRecords>, bytes: Bytes) -> Acquired {
        // Overlaps are removed, because an offset that is named twice would be acknowledged as a gap the
        // second time.
        ranges.sort_by_key(|range| range.first_offset);
        let mut next = 0;
        ranges.retain_mut(|range| {
            if range.first_offset < 0 {
                return false;
            }
            range.first_offset = range.first_offset.max(next);
            if range.first_offset > range.last_offset {
                return false;
            }
            next = range.last_offset.saturating_add(1);
            true
        });
        Acquired { source, decoded: VecDeque::new(), ranges: ranges.into(), rest: bytes }
    }

    /// Decodes batches until there is a record. Returns false if none is left.
    ///
    /// # Errors
    /// A batch cannot be read. Its records are released, and the next call continues after it.
    pub fn fill(
        &mut self,
        check_crcs: bool,
        scratch: &mut Scratch,
        unsent: &mut Unsent,
    ) -> Result<bool, ReadFault> {
        while self.decoded.is_empty() {
            let Some(first) = self.ranges.front().map(|range| range.first_offset) else { return Ok(false) };
            if self.rest.is_empty() {
                self.skip_through(i64::MAX, AcknowledgeType::Gap, unsent);
                return Ok(false);
            }
            // Without the header, the next batch cannot be found either, so all remaining records are
            // released.
            let Ok(batch) = AnyBatch::parse(&self.rest) else {
                return Err(self.unreadable(i64::MAX, corrupt(), unsent));
            };
            let last = batch.header().last_offset();
            let size = batch.size_in_bytes();
            let fetched = Fetched { bytes: self.rest.split_to(size), aborted: Vec::new() };
            if last < first {
                continue;
            }
            let read = Read::new(self.source.partition.clone(), first, fetched, check_crcs, scratch);
            if let Err(fault) = read.and_then(|read| self.decode(read, last, scratch, unsent)) {
                return Err(self.unreadable(last, fault, unsent));
            }
        }
        Ok(true)
    }

    /// Decodes the acquired records of a batch that ends at `last`.
    fn decode(
        &mut self,
        mut read: Read,
        last: i64,
        scratch: &mut Scratch,
        unsent: &mut Unsent,
    ) -> Result<(), ClientFault> {
        while let Some(record) = read.next.take() {
            self.skip_through(record.offset - 1, AcknowledgeType::Gap, unsent);
            let Some(range) = self.ranges.front_mut() else { return Ok(()) };
            if range.first_offset == record.offset {
                self.decoded.push_back(AcquiredRecord { record, delivery_count: range.delivery_count });
                if range.first_offset < range.last_offset {
                    range.first_offset += 1;
                } else {
                    self.ranges.pop_front();
                }
            }
            read.advance(scratch);
        }
        // Reading has stopped before the end of the batch. The offsets that are left must not count as gaps.
        if read.next_offset <= last {
            return Err(corrupt());
        }
        self.skip_through(last, AcknowledgeType::Gap, unsent);
        Ok(())
    }

    /// Acknowledges the acquired offsets up to `last`.
    #[inline]
    fn skip_through(&mut self, last: i64, kind: AcknowledgeType, unsent: &mut Unsent) {
        while let Some(range) = self.ranges.front_mut().filter(|range| range.first_offset <= last) {
            let skipped = OffsetRange { first: range.first_offset, last: range.last_offset.min(last), kind };
            unsent.add(self.source.topic_id, &self.source.partition, skipped);
            if last < range.last_offset {
                range.first_offset = last + 1;
            } else {
                self.ranges.pop_front();
            }
        }
    }

    /// Releases the acquired offsets up to `last`, whose batch cannot be read. Returns the fault for the
    /// application.
    fn unreadable(&mut self, last: i64, fault: ClientFault, unsent: &mut Unsent) -> ReadFault {
        let partition = self.source.partition.clone();
        let offset = self.ranges.front().map(|range| range.first_offset);
        self.skip_through(last, AcknowledgeType::Release, unsent);
        let fault =
            fault.or_message(|_| format!("a batch of {partition} is damaged; its records are released"));
        ReadFault { fault, partition: Some(partition), offset }
    }

    /// Releases all records.
    pub fn release(&mut self, unsent: &mut Unsent) {
        self.release_decoded(usize::MAX, unsent);
        self.skip_through(i64::MAX, AcknowledgeType::Release, unsent);
    }

    /// Releases the first `count` decoded records, or all if there are fewer.
    pub fn release_decoded(&mut self, count: usize, unsent: &mut Unsent) {
        for AcquiredRecord { record, .. } in self.decoded.drain(..count.min(self.decoded.len())) {
            let range =
                OffsetRange { first: record.offset, last: record.offset, kind: AcknowledgeType::Release };
            unsent.add(self.source.topic_id, &self.source.partition, range);
        }
    }
}

fn corrupt() -> ClientFault {
    ClientFault::refused(ErrorCode::CorruptMessage)
}

#[cfg(test)]
mod tests;
