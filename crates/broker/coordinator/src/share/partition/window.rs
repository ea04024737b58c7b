//! Chooses records as Kafka does: in the order of the log, within a window of `share.partition.max.record.locks` offsets
//! from the start (Kafka: `SharePartition.acquire`). The caller first reads the batches that a [`ReadPlan`] names.

use klamm_base::Mono;

use super::{Acquired, Demand, SharePartition, push_joined};
use crate::share::ranges::StateRange;

/// Offsets of a batch in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogBatch {
    pub first: i64,
    pub last: i64,
}

/// The batches from the one with `first` to the one with `last` are enough for a demand.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadPlan {
    pub first: i64,
    pub last: i64,
}

/// An acquisition in progress.
struct Acquiring<'a> {
    demand: &'a Demand,
    log: &'a [LogBatch],
    now: Mono,
    /// Number of records that may still be acquired; a whole batch may exceed it.
    left: i64,
    acquired: Vec<Acquired>,
}

impl SharePartition {
    /// The first offset that may be acquired, if the log has it; `None` while the window is full.
    pub fn next_offset(&self) -> Option<i64> {
        let first = self.available(self.start, self.end - 1).next().map_or(self.end, |range| range.first);
        (first < self.end || self.end - self.start < self.config.locks_max).then_some(first)
    }

    pub fn plan(&self, max_records: i64) -> Option<ReadPlan> {
        let first = self.next_offset()?;
        let (mut left, bound) = self.limits(first, max_records);
        let mut last = first;
        for range in self.available(first, bound) {
            last = range.last.min(range.first.saturating_add(left - 1));
            left -= last - range.first + 1;
            if left <= 0 {
                break;
            }
        }
        // Offsets that were acquired together are delivered together again.
        let batch = self.batches.range(last..).next().filter(|(_, first)| **first <= last);
        Some(ReadPlan { first, last: batch.map_or(last, |(last, _)| *last) })
    }

    /// The log has no records for consumers from `first` to `last`: they are aborted, or compaction has removed them.
    pub fn skip_missing(&mut self, first: i64, last: i64) {
        if first > last || self.index.is_some() {
            return;
        }
        let missing: Vec<Acquired> = self.available(first.max(self.start), last).collect();
        missing.into_iter().for_each(|range| self.store(StateRange::archived(range.first, range.last)));
        self.advance_start();
    }

    /// Acquires available offsets of consecutive batches of the log. Returns ascending ranges.
    pub fn acquire(&mut self, demand: &Demand, log: &[LogBatch], now: Mono) -> Vec<Acquired> {
        let (Some(first), Some(last), None) = (log.first(), log.last(), &self.index) else {
            return Vec::new();
        };
        let mut offset = first.first.max(self.start);
        let (left, bound) = self.limits(self.next_offset().unwrap_or(self.end), demand.max_records);
        let last = last.last.min(bound);
        let mut acquiring = Acquiring { demand, log, now, left, acquired: Vec::new() };
        while acquiring.left > 0 {
            let Some(range) = self.available(offset, last).next() else { break };
            let batch = self.batches.range(range.first..).next().map(|(last, first)| (*first, *last));
            offset = 1 + match batch {
                Some((first, end)) if first <= range.first => {
                    self.acquire_again(&mut acquiring, (range.first, end.min(last)), end - first + 1)
                }
                // Only offsets that were acquired with an index are in no batch and have been delivered.
                _ if range.count > 0 => {
                    self.acquire_again(&mut acquiring, (range.first, range.last), range.size())
                }
                next => {
                    let last = next.map_or(range.last, |(first, _)| range.last.min(first - 1));
                    self.acquire_new(&mut acquiring, range.first, last)
                }
            };
        }
        acquiring.acquired
    }

    /// Maximum number of records, and the last offset that may be acquired. A full window still allows redeliveries.
    fn limits(&self, first: i64, max_records: i64) -> (i64, i64) {
        match self.config.locks_max - (self.end - self.start) {
            free if free > 0 => (max_records.min(free), i64::MAX - 1),
            _ => (max_records.min(self.end - first), self.end - 1),
        }
    }

    /// Acquires offsets for the first time; returns the last one that it has decided on.
    fn acquire_new(&mut self, acquiring: &mut Acquiring<'_>, mut first: i64, last: i64) -> i64 {
        let Acquiring { demand, log, now, .. } = *acquiring;
        let wanted = last.min(first.saturating_add(acquiring.left - 1));
        let batch = log.iter().find(|batch| batch.last >= wanted).filter(|batch| batch.first <= wanted);
        let last = batch.map_or(wanted, |batch| batch.last.min(last));
        let splits = log.iter().map(|batch| batch.first).filter(|first| !demand.is_exact && *first <= last);
        for end in splits.chain([last + 1]) {
            if end > last || end - first >= demand.batch_size.max(1) {
                self.batches.insert(end - 1, first);
                let range =
                    Acquired { first, last: if demand.is_exact { wanted } else { end - 1 }, count: 0 };
                acquiring.left -= range.size();
                acquiring.acquired.push(self.lock(range, demand, now));
                first = end;
            }
        }
        self.end = self.end.max(last + 1);
        last
    }

    /// Acquires the available offsets of a range that had `size` offsets when it was first acquired. Returns `last`.
    fn acquire_again(&mut self, acquiring: &mut Acquiring<'_>, (first, last): (i64, i64), size: i64) -> i64 {
        let available: Vec<Acquired> = self.available(first, last).collect();
        let is_failing = available.iter().any(|range| self.part_max(range.count, size).is_some());
        let mut max = if acquiring.demand.is_exact { acquiring.left } else { i64::MAX };
        if is_failing && !acquiring.acquired.is_empty() {
            max = 0;
        }
        let mut taken = 0;
        let mut acquired = Vec::new();
        for range in available {
            max = max.min(self.part_max(range.count, size).unwrap_or(max));
            if taken >= max {
                break;
            }
            let range = Acquired { last: range.first + range.size().min(max - taken) - 1, ..range };
            taken += range.size();
            push_joined(&mut acquired, self.lock(range, acquiring.demand, acquiring.now));
        }
        acquiring.left = if is_failing { 0 } else { acquiring.left - taken };
        acquiring.acquired.append(&mut acquired);
        last
    }
}
