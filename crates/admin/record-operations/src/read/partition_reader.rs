//! Reads one partition in either direction.
//!
//! Brokers read only forwards. To read backwards, the reader asks for a window of offsets that ends at its position. If
//! the response does not reach the position, it is useless, and the window shrinks. A window of one offset always
//! succeeds.

use std::collections::VecDeque;
use std::ops::Range;

use klamm_client_core::consumer::ConsumedRecord;

use super::chunk::{FilteredRecords, Keep};
use super::cursor::Mark;
use super::fetch::Want;
use crate::selection::Order;

/// Maximum size of a request; a little more than the largest batch that topics accept by default.
const BYTES_MAX: usize = 1280 << 10;

pub struct PartitionReader {
    partition: i32,
    order: Order,
    range: Range<i64>,
    /// The position after all records that were read, in the direction of reading.
    read: Mark,
    /// The time of the last match that was taken. Times never go back, whatever the timestamps are.
    time: i64,
    /// The matches that were not taken yet, in the order of reading.
    matches: VecDeque<ConsumedRecord>,
    /// The cost of the response to which the matches refer.
    held: usize,
    window: i64,
    bytes: usize,
}

/// The size of the first request.
#[derive(Clone, Copy)]
pub struct FirstStep {
    pub offsets: usize,
    pub bytes: usize,
}

impl PartitionReader {
    pub fn new(
        partition: i32,
        order: Order,
        range: Range<i64>,
        mark: Mark,
        step: FirstStep,
    ) -> PartitionReader {
        let matches = VecDeque::new();
        let window = step.offsets as i64;
        let bytes = step.bytes;
        PartitionReader {
            partition,
            order,
            range,
            read: mark,
            time: mark.time,
            matches,
            held: 0,
            window,
            bytes,
        }
    }

    /// The position before the first match that was not taken.
    pub fn mark(&self) -> Mark {
        match self.matches.front() {
            Some(next) => Mark {
                offset: next.offset + i64::from(self.order == Order::Newest),
                time: self.time.max(self.order.rank(next.timestamp_ms)),
            },
            None => Mark { offset: self.read.offset, time: self.time.max(self.read.time) },
        }
    }

    /// Number of offsets from the mark to the end of the partition in this direction.
    pub fn offsets_towards(&self, order: Order) -> i64 {
        let offset = self.mark().offset.clamp(self.range.start, self.range.end);
        if order == Order::Newest { offset - self.range.start } else { self.range.end - offset }
    }

    pub fn is_done(&self) -> bool {
        self.matches.is_empty() && self.offsets_towards(self.order) == 0
    }

    pub fn has_match(&self) -> bool {
        !self.matches.is_empty()
    }

    pub fn held(&self) -> usize {
        if self.has_match() { self.held } else { 0 }
    }

    pub fn take(&mut self) -> Option<ConsumedRecord> {
        self.time = self.mark().time;
        self.matches.pop_front()
    }

    /// Removes offsets that no longer exist.
    pub fn narrow(&mut self, range: &Range<i64>) {
        let end = self.range.end.min(range.end);
        self.range = range.start.min(end)..end;
    }

    /// The offsets that are left to read.
    pub fn unread(&self) -> Range<i64> {
        let offset = self.read.offset.clamp(self.range.start, self.range.end);
        if self.order == Order::Newest { self.range.start..offset } else { offset..self.range.end }
    }

    pub fn want(&self) -> Want {
        let Range { start, end } = self.unread();
        let offset = if self.order == Order::Newest { start.max(end - self.window) } else { start };
        Want { partition: self.partition, offset, bytes: self.bytes }
    }

    pub fn keep(&self, count: usize) -> Keep {
        if self.order == Order::Newest { Keep::Last(count) } else { Keep::First(count) }
    }

    /// Applies the response to [`PartitionReader::want`]. Returns whether the reader has advanced.
    pub fn accept(&mut self, sifted: Option<FilteredRecords>) -> bool {
        self.bytes = (self.bytes * 4).min(BYTES_MAX);
        let Some(sifted) = sifted else { return false };
        let fitting = (self.bytes * 3 / 4 / sifted.cost_per_offset()).max(1) as i64;
        let unreached = self.unread().end - sifted.offsets.end;
        if self.order == Order::Newest && unreached > 0 {
            self.window = fitting.min(unreached);
            return false;
        }
        self.window = fitting.min(self.window.saturating_mul(16));
        self.advance(sifted);
        true
    }

    fn advance(
        &mut self,
        FilteredRecords { mut matches, dropped, offsets, times, cost, .. }: FilteredRecords,
    ) {
        let (offset, time) = match (self.order, matches.front()) {
            (Order::Oldest, _) => (offsets.end, times.map(|(_, last)| last)),
            (Order::Newest, Some(oldest)) if dropped > 0 => (oldest.offset, None),
            (Order::Newest, _) => (offsets.start, times.map(|(first, _)| first)),
        };
        if self.order == Order::Newest {
            matches.make_contiguous().reverse();
        }
        self.time = self.mark().time;
        self.read = Mark { offset, time: time.map_or(self.time, |time| self.order.rank(time)) };
        self.matches = matches;
        self.held = cost;
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use klamm_base::TopicPartition;
    use klamm_client_core::consumer::Fetched;
    use klamm_records::{BatchBuilder, BatchOptions, EndTxnMarker, Scratch, end_txn_batch};

    use super::super::chunk::Chunk;
    use super::*;
    use crate::read::matcher::Matcher;
    use crate::selection::Selection;

    /// Batches as (first offset, number of records, size of each). One without records is a transaction marker.
    const LOG: [(i64, i64, usize); 8] = [
        (0, 30, 10),
        (30, 0, 0),
        (31, 2, 2_000_000),
        (5_000_000, 1, 10),
        (5_000_400, 300, 100),
        (5_000_700, 40, 9000),
        (5_000_740, 1, 0),
        (5_000_741, 0, 0),
    ];

    fn batch((base_offset, count, size): (i64, i64, usize)) -> (i64, Bytes) {
        if count == 0 {
            let marker = end_txn_batch(1, 0, 5, true, EndTxnMarker { coordinator_epoch: 0 });
            return (base_offset, [&base_offset.to_be_bytes()[..], &marker[8..]].concat().into());
        }
        let mut builder = BatchBuilder::new(BatchOptions { base_offset, ..BatchOptions::default() });
        for index in 0..count {
            builder.append(index % 7, None, Some(&vec![b'x'; size]), &[]).unwrap();
        }
        (base_offset + count - 1, builder.build(&mut Scratch::default()))
    }

    fn respond(log: &[(i64, Bytes)], Want { offset, bytes, .. }: Want) -> Chunk {
        let batches: Vec<&[u8]> = log.iter().filter(|(last, _)| *last >= offset).map(|it| &*it.1).collect();
        let mut all = batches.concat();
        all.truncate(bytes.max(batches[0].len()));
        let fetched = Fetched { bytes: all.into(), aborted: Vec::new() };
        Chunk { partition: TopicPartition::new("t", 0), offset, end: 5_000_742, fetched }
    }

    /// Begins a new reader for each page, as a client with a cursor does.
    async fn read_all(log: &[(i64, Bytes)], order: Order, mut mark: Mark, page: usize) -> Vec<i64> {
        let matcher = Matcher::new(&Selection::default(), Default::default()).unwrap();
        let mut offsets = Vec::new();
        loop {
            let mut lane =
                PartitionReader::new(0, order, 7..5_000_742, mark, FirstStep { offsets: page, bytes: 500 });
            while !lane.has_match() {
                if lane.is_done() {
                    return offsets;
                }
                let sifted = respond(log, lane.want()).sift(lane.unread(), lane.keep(page), &matcher).await;
                lane.accept(sifted.unwrap());
            }
            offsets.extend((0..page - 1).filter_map(|_| lane.take()).map(|record| record.offset));
            mark = lane.mark();
        }
    }

    #[tokio::test]
    async fn pages_have_no_gaps_or_repeats_despite_compaction_markers_and_a_deleted_start() {
        let log = LOG.map(batch);
        let all = LOG.iter().flat_map(|(first, count, _)| *first..first + count);
        let all: Vec<i64> = all.filter(|offset| *offset >= 7).collect();
        for page in [8, 50, 1000] {
            assert_eq!(read_all(&log, Order::Oldest, Mark::at(0), page).await, all);
            let mut backwards = read_all(&log, Order::Newest, Mark::at(i64::MAX), page).await;
            backwards.reverse();
            assert_eq!(backwards, all);
        }
    }
}
