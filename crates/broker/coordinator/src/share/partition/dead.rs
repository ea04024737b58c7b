//! Records that wait for their dead letters. They take no locks, so they hold back nothing but their own keys.

use std::collections::BTreeMap;

use super::SharePartition;
use super::flights::{DeadCause, Flight, Outcome};
use crate::share::ranges::{ARCHIVED, ARCHIVING};

/// Memory of a range of dead records.
const DEAD_BYTES: usize = 56;

/// Records for the dead-letter topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DeadRange {
    pub first: i64,
    pub last: i64,
    /// Number of deliveries.
    pub count: i16,
    pub cause: DeadCause,
}

/// The dead records whose state is committed.
#[derive(Debug, Default)]
pub(super) struct DeadRanges {
    by_last: BTreeMap<i64, DeadRange>,
    offsets: i64,
}

impl DeadRanges {
    pub fn offsets(&self) -> i64 {
        self.offsets
    }

    pub fn bytes(&self) -> usize {
        DEAD_BYTES * self.by_last.len()
    }

    /// Does nothing if the range is empty.
    pub fn insert(&mut self, range: DeadRange) {
        if range.first <= range.last {
            self.offsets += range.last - range.first + 1;
            self.by_last.insert(range.last, range);
        }
    }

    /// Removes and returns the first dead offsets among those from `first` to `last`.
    fn take(&mut self, first: i64, last: i64) -> Option<DeadRange> {
        let range = *self.by_last.range(first..).next().filter(|(_, range)| range.first <= last)?.1;
        self.by_last.remove(&range.last);
        self.offsets -= range.last - range.first + 1;
        self.insert(DeadRange { last: first - 1, ..range });
        self.insert(DeadRange { first: last + 1, ..range });
        Some(DeadRange { first: range.first.max(first), last: range.last.min(last), ..range })
    }
}

impl SharePartition {
    pub fn has_dead(&self) -> bool {
        self.dead.offsets > 0
    }

    /// The ascending ranges that wait for the dead-letter topic, and end at `offset` or later.
    pub fn dead_from(&self, offset: i64) -> impl Iterator<Item = DeadRange> {
        self.dead.by_last.range(offset..).map(|(_, range)| *range)
    }

    /// Archives the dead records from `first` to `last`. They are in the dead-letter topic now, or the group has
    /// none any more.
    pub fn archive_dead(&mut self, first: i64, last: i64) {
        while let Some(range) = self.dead.take(first, last) {
            self.end_flight(
                Flight::unlocked(range.first, range.last, range.count),
                ARCHIVED,
                Outcome::Finished,
            );
        }
    }

    /// Finds the dead records of a state that was just loaded. Their cause is not stored, but their count tells it.
    pub(super) fn load_dead(&mut self) {
        for range in self.stored.iter().filter(|range| range.state == ARCHIVING) {
            let cause = match range.count {
                0 => DeadCause::Time(None),
                count if count < self.config.delivery_limit => DeadCause::Rejected,
                _ => DeadCause::DeliveryLimit,
            };
            self.dead.insert(DeadRange { first: range.first, last: range.last, count: range.count, cause });
        }
    }
}
