//! What a log keeps of the producers that it has forgotten because of a limit.
//!
//! A forgotten producer looks like a new one, so a batch that it sends again would be appended twice. The log therefore
//! keeps a bounded number of [ranges](ForgottenRange) of ids, offsets and timestamps. They include every forgotten producer,
//! and grow when they are merged. So they show either that a batch is certainly new, or where to look for it.
//!
//! Neither the epoch nor the sequence counts here. After an error, clients send their other unanswered batches again with a
//! new epoch, from sequence 0, and only the timestamps stay the same.

use std::ops::RangeInclusive;

use klamm_records::{BatchHeader, TimestampType};

use super::ProducerEntry;
use crate::format::producer_snapshot::ForgottenRange;

/// A log may keep one range for this number of remembered producers, so their limits also bound the ranges.
const PRODUCERS_PER_RANGE: usize = 4;
/// Number of ranges that any log may keep.
const RANGES_MIN: usize = 8;
/// Maximum number of ranges of a log. The first batch of each producer is compared with all of them.
const RANGES_MAX: usize = 1024;

#[derive(Debug, Default)]
pub(super) struct Forgotten {
    ranges: Vec<ForgottenRange>,
}

/// Where an earlier copy of a batch may be.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Suspicion {
    /// The offsets that may have the last batch of the producer.
    pub offsets: RangeInclusive<i64>,
    /// Whether the batch is so old that it must be refused if these offsets cannot be searched.
    pub is_old: bool,
}

/// The timestamp with which the client has begun the batch. LogAppendTime replaces only the maximum timestamp.
pub(crate) fn first_timestamp(header: &BatchHeader) -> i64 {
    header.base_timestamp.min(header.max_timestamp)
}

impl Forgotten {
    pub(super) fn new(ranges: Vec<ForgottenRange>) -> Forgotten {
        Forgotten { ranges }
    }

    pub(super) fn ranges(&self) -> &[ForgottenRange] {
        &self.ranges
    }

    /// Adds a producer. Call [`Forgotten::shrink`] after the last one.
    pub(super) fn add(&mut self, producer_id: i64, entry: &ProducerEntry) {
        // Without a batch there is nothing to repeat.
        let Some(last) = entry.last_batch() else { return };
        self.ranges.push(ForgottenRange {
            first_id: producer_id,
            last_id: producer_id,
            first_offset: last.first_offset(),
            last_offset: last.last_offset,
            timestamp: entry.latest_timestamp(),
        });
    }

    /// Drops the ranges whose producers would all have expired by now.
    pub(super) fn remove_expired(&mut self, now_ms: i64, expiration_ms: i64) {
        self.ranges.retain(|range| now_ms.saturating_sub(range.timestamp) < expiration_ms);
    }

    /// Merges ranges until they are few enough for a log that remembers this number of producers.
    pub(super) fn shrink(&mut self, producers: usize, end_offset: i64) {
        let max = (producers / PRODUCERS_PER_RANGE).clamp(RANGES_MIN, RANGES_MAX);
        while self.ranges.len() > max {
            self.ranges.sort_unstable_by_key(|range| (range.first_id, range.first_offset));
            self.merge_cheapest(self.ranges.len() - max, end_offset);
        }
        self.ranges.shrink_to_fit();
    }

    /// Merges at least one pair of neighbours and at most `pairs_max`.
    fn merge_cheapest(&mut self, pairs_max: usize, end_offset: i64) {
        let pairs = self.ranges.windows(2).enumerate();
        let mut costs: Vec<_> =
            pairs.map(|(at, pair)| (cost(merged(pair[0], pair[1]), end_offset), at)).collect();
        costs.sort_unstable();
        // The more expensive half waits for the next round, which may have better pairs.
        costs.truncate(pairs_max.min(costs.len().div_ceil(2)));
        let mut is_merged = vec![false; self.ranges.len()];
        let mut is_removed = vec![false; self.ranges.len()];
        for (_, at) in costs {
            if !is_merged[at] && !is_merged[at + 1] {
                self.ranges[at] = merged(self.ranges[at], self.ranges[at + 1]);
                is_merged[at..=at + 1].fill(true);
                is_removed[at + 1] = true;
            }
        }
        let mut is_removed = is_removed.into_iter();
        self.ranges.retain(|_| is_removed.next() == Some(false));
    }

    /// The places to search for a batch of an unknown producer, the newest first. Without any, the batch is new.
    pub(super) fn suspicions(&self, header: &BatchHeader) -> Vec<Suspicion> {
        // Snapshots have only the broker's time of such batches, and the client's clock may be ahead of it.
        let has_append_time = header.attributes.timestamp_type() == TimestampType::LogAppendTime;
        let mut suspicions = Vec::new();
        for range in &self.ranges {
            let has_producer = (range.first_id..=range.last_id).contains(&header.producer_id);
            let is_old = first_timestamp(header) <= range.timestamp;
            if has_producer && (is_old || has_append_time) {
                suspicions.push(Suspicion { offsets: range.first_offset..=range.last_offset, is_old });
            }
        }
        suspicions.sort_unstable_by_key(|suspicion| std::cmp::Reverse(*suspicion.offsets.end()));
        suspicions
    }
}

fn merged(one: ForgottenRange, other: ForgottenRange) -> ForgottenRange {
    ForgottenRange {
        first_id: one.first_id.min(other.first_id),
        last_id: one.last_id.max(other.last_id),
        first_offset: one.first_offset.min(other.first_offset),
        last_offset: one.last_offset.max(other.last_offset),
        timestamp: one.timestamp.max(other.timestamp),
    }
}

/// More ids put more producers under suspicion, and more offsets make each search longer. Old ranges may be larger, because
/// clients repeat batches soon, and new producers get ids close to those of recent ones.
fn cost(range: ForgottenRange, end_offset: i64) -> u64 {
    let ids = range.last_id.abs_diff(range.first_id) as f64 + 1.0;
    let offsets = range.last_offset.abs_diff(range.first_offset) as f64 + 1.0;
    let age = end_offset.abs_diff(range.last_offset) as f64 + 1.0;
    // The bits of positive floats have the order of their values.
    (ids * offsets / (age * age)).to_bits()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::producer::entry::BatchMetadata;

    fn add(forgotten: &mut Forgotten, producer_id: i64, offset: i64) {
        let mut entry = ProducerEntry::empty();
        entry.add_batch(
            0,
            BatchMetadata { last_offset: offset, timestamp: offset, ..BatchMetadata::default() },
        );
        forgotten.add(producer_id, &entry);
    }

    fn suspicions(forgotten: &Forgotten, producer_id: i64, timestamp: i64) -> Vec<Suspicion> {
        let zeros = BatchHeader::read(&[0; BatchHeader::SIZE]);
        let header =
            BatchHeader { producer_id, base_timestamp: timestamp, max_timestamp: timestamp, ..zeros };
        forgotten.suspicions(&header)
    }

    /// The id of the nth producer, if three brokers take turns in giving out ids from blocks of 1,000.
    fn id_of(n: i64) -> i64 {
        n / 3000 * 3000 + n % 3 * 1000 + n % 3000 / 3
    }

    #[test]
    fn few_ranges_include_all_forgotten_producers_and_hardly_any_new_one() {
        const PRODUCERS: i64 = 100_500;
        let mut forgotten = Forgotten::default();
        for n in 0..PRODUCERS {
            add(&mut forgotten, id_of(n), n);
            if n % 500 == 499 {
                forgotten.shrink(400, n + 400);
                assert!(forgotten.ranges.len() <= 100);
            }
        }
        for n in (0..PRODUCERS).step_by(7) {
            let found = suspicions(&forgotten, id_of(n), n);
            assert!(found.iter().any(|suspicion| suspicion.is_old && suspicion.offsets.contains(&n)), "{n}");
            assert_eq!(suspicions(&forgotten, id_of(n), PRODUCERS), [], "a later batch of {n} is new");
        }
        for n in PRODUCERS..PRODUCERS + 3000 {
            assert_eq!(suspicions(&forgotten, id_of(n), 0), [], "{n} is new, although its records are old");
        }
    }

    #[test]
    fn a_range_expires_with_its_latest_producer() {
        let mut forgotten = Forgotten::default();
        add(&mut forgotten, 1, 10);
        forgotten.remove_expired(109, 100);
        assert_eq!(forgotten.ranges.len(), 1);
        forgotten.remove_expired(110, 100);
        assert_eq!(forgotten.ranges, []);
    }
}
