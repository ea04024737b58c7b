//! The records of one partition in a Fetch response.

use std::collections::VecDeque;
use std::ops::Range;

use klamm_client_core::TopicPartition;
use klamm_client_core::consumer::{ConsumedRecord, Fetched, Read};
use klamm_operations::{Fault, FaultKind, Result};
use klamm_records::{AnyBatch, Scratch};

use crate::read::matcher::Matcher;

/// Work and memory are measured in bytes. This is the cost of a record or header without its contents.
pub const ITEM_COST: usize = 128;
/// Maximum cost of a chunk after its first batch, however well it is compressed.
const COST_MAX: usize = 16 << 20;
/// Cost after which other tasks may run.
const TURN_COST: usize = 256 << 10;

pub struct Chunk {
    pub partition: TopicPartition,
    /// The offset in the request.
    pub offset: i64,
    /// Where the readable records of the partition end.
    pub end: i64,
    pub fetched: Fetched,
}

/// Which matches are kept if there are more than this number.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Keep {
    First(usize),
    Last(usize),
}

#[derive(Default)]
pub struct FilteredRecords {
    /// The matching records, by ascending offset.
    pub matches: VecDeque<ConsumedRecord>,
    /// Number of matches that [`Keep::Last`] has dropped.
    pub dropped: usize,
    /// The offsets that were read. They begin with a batch, so perhaps before those that were asked for.
    pub offsets: Range<i64>,
    /// Number of records that were tested.
    pub tested: usize,
    /// The timestamps of the first and last of them.
    pub times: Option<(i64, i64)>,
    pub cost: usize,
}

impl Chunk {
    /// The offsets of the first batch; `None` if the response had no room for a whole one.
    pub fn first_batch(&self) -> Option<Range<i64>> {
        let header = AnyBatch::parse(&self.fetched.bytes).ok()?.header();
        Some(header.base_offset.min(self.offset)..header.last_offset().saturating_add(1))
    }

    /// Finds the matches among these offsets, which must include that of the request. `None` without a whole batch.
    pub async fn sift(
        self,
        wanted: Range<i64>,
        keep: Keep,
        matcher: &Matcher,
    ) -> Result<Option<FilteredRecords>> {
        let Some(first) = self.first_batch() else { return Ok(None) };
        let mut scratch = Scratch::default();
        let mut sifted = FilteredRecords::default();
        let read = Read::new(self.partition, first.start, self.fetched, true, &mut scratch);
        let mut read = read.map_err(|_| unreadable(self.offset))?;
        let end = loop {
            let Some(record) = read.next.take() else { break read.next_offset };
            let is_full = keep == Keep::First(sifted.matches.len());
            if is_full
                || record.offset >= wanted.end
                || (record.offset >= first.end && sifted.cost > COST_MAX)
            {
                break record.offset;
            }
            sifted.charge(&record).await;
            if record.offset >= wanted.start {
                sifted.test(record, keep, matcher).await;
            }
            read.advance(&mut scratch);
        };
        sifted.offsets = first.start..end.min(wanted.end);
        if end > self.offset { Ok(Some(sifted)) } else { Err(unreadable(self.offset)) }
    }
}

impl FilteredRecords {
    async fn charge(&mut self, record: &ConsumedRecord) {
        let turn = self.cost / TURN_COST;
        self.cost += size_of(record) + ITEM_COST * (1 + record.headers.len());
        if self.cost / TURN_COST > turn {
            tokio::task::yield_now().await;
        }
    }

    async fn test(&mut self, record: ConsumedRecord, keep: Keep, matcher: &Matcher) {
        let time = record.timestamp_ms;
        self.times = Some((self.times.map_or(time, |(first, _)| first), time));
        self.tested += 1;
        if !matcher.matches(&record).await {
            return;
        }
        if keep == Keep::Last(self.matches.len()) {
            self.matches.pop_front();
            self.dropped += 1;
        }
        self.matches.push_back(record);
    }

    /// The average, at least 1.
    pub fn cost_per_offset(&self) -> usize {
        self.cost / (self.offsets.end - self.offsets.start).max(1) as usize + 1
    }
}

fn size_of(record: &ConsumedRecord) -> usize {
    let length = |bytes: &Option<bytes::Bytes>| bytes.as_ref().map_or(0, bytes::Bytes::len);
    let headers = record.headers.iter().map(|(name, value)| name.len() + length(value));
    length(&record.key) + length(&record.value) + headers.sum::<usize>()
}

fn unreadable(offset: i64) -> Fault {
    let message =
        format!("the batch at offset {offset} is corrupt, or larger than 256 MiB without compression");
    Fault::new(FaultKind::Unavailable, message).with_remedy("Begin at another offset.")
}
