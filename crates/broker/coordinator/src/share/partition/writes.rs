//! Writes of a share partition to its coordinator, and dead letters. One write is in flight at a time, and
//! the next one has all changes since.

use super::SharePartition;
use super::flights::{Flight, Outcome, Status};
use super::index::Attempt;
use crate::share::ranges::{ARCHIVED, StateRange, StateRanges};
use crate::share::shard::contract::ShareState;

/// Writes are numbered from 1.
#[derive(Debug, Default)]
pub(super) struct Writes {
    /// The changes for the next write; `None` if no write is needed.
    next: Option<StateRanges>,
    /// The number of the last write that was begun.
    begun: u64,
    /// The number of the last write that was committed.
    committed: u64,
}

impl Writes {
    pub fn add(&mut self, range: StateRange) {
        self.next.get_or_insert_default().merge(range);
    }

    /// Asks for a write even if no range changes. Each write contains the start offset.
    pub fn must_store_start(&mut self) {
        self.next.get_or_insert_default();
    }

    fn is_in_flight(&self) -> bool {
        self.begun != self.committed
    }
}

/// Records for the dead-letter topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DeadRange {
    pub first: i64,
    pub last: i64,
    /// Number of deliveries.
    pub count: i16,
    /// Whether a member has rejected the records. Otherwise they have reached the delivery limit.
    pub is_rejected: bool,
}

impl DeadRange {
    /// `None` unless the flight is dead, or is being stored as dead.
    pub(super) fn from_flight(flight: &Flight) -> Option<DeadRange> {
        match flight.status {
            Status::Dead { is_rejected } | Status::Storing { outcome: Outcome::Dead { is_rejected }, .. } => {
                Some(DeadRange { first: flight.first, last: flight.last, count: flight.count, is_rejected })
            }
            _ => None,
        }
    }
}

impl SharePartition {
    /// The number of the write that contains the latest change.
    pub fn last_write(&self) -> u64 {
        if self.writes.next.is_some() { self.writes.begun + 1 } else { self.writes.begun }
    }

    pub fn committed_write(&self) -> u64 {
        self.writes.committed
    }

    /// Whether [`SharePartition::begin_write`] would return a write.
    pub fn needs_write(&self) -> bool {
        self.writes.next.is_some() && !self.writes.is_in_flight()
    }

    /// The next write, unless one is in flight. The caller repeats it until it is committed.
    pub fn begin_write(&mut self, leader_epoch: i32) -> Option<ShareState> {
        if self.writes.is_in_flight() {
            return None;
        }
        let mut ranges = self.writes.next.take()?;
        ranges.prune(self.start);
        self.writes.begun += 1;
        Some(ShareState {
            state_epoch: self.state_epoch,
            leader_epoch,
            start: self.start,
            finished: i32::try_from(self.stored.finished_offsets()).unwrap_or(i32::MAX),
            ranges: ranges.iter().copied().collect(),
        })
    }

    /// The write in flight is committed: its changes take effect.
    pub fn end_write(&mut self) {
        self.writes.committed = self.writes.begun;
        let committed = self.writes.committed;
        let is_stored =
            |flight: &Flight| matches!(flight.status, Status::Storing { write, .. } if write <= committed);
        for flight in self.flights.take(0, i64::MAX, &is_stored) {
            let Status::Storing { outcome, .. } = flight.status else { continue };
            match (outcome, &mut self.index) {
                (Outcome::Dead { is_rejected }, _) => {
                    self.flights.insert(Flight { status: Status::Dead { is_rejected }, ..flight });
                }
                (Outcome::Finished, Some(index)) => index.finish(flight.first, flight.last),
                (Outcome::Available { from_ms }, Some(index)) => {
                    index.put_back(flight.first, flight.last, Attempt::Retry, from_ms)
                }
                // Without an index, `stored` alone says which offsets are available.
                (_, None) => {}
            }
        }
        self.advance_start();
    }

    /// Whether the coordinator's state is what this share partition has written. An administrator may have
    /// changed it while the group was empty.
    pub fn matches(&self, state: &ShareState) -> bool {
        if state.state_epoch != self.state_epoch {
            return false;
        }
        // While a write is pending, the coordinator may have the ranges from before or after it.
        if self.last_write() != self.writes.committed {
            return true;
        }
        let mut ranges: StateRanges = state.ranges.iter().copied().collect();
        ranges.prune(self.start);
        state.first_unfinished() == self.start && ranges == self.stored
    }

    /// Whether no record is in flight, and all changes are committed.
    pub fn is_at_rest(&self) -> bool {
        self.flights.offsets() == 0 && !self.has_dead() && self.last_write() == self.writes.committed
    }

    pub fn has_dead(&self) -> bool {
        self.flights.has_dead() || !self.deleted_dead.is_empty()
    }

    /// The records that wait for the dead-letter topic.
    pub fn dead(&self) -> impl Iterator<Item = DeadRange> {
        let stored = self.flights.iter().filter(|flight| matches!(flight.status, Status::Dead { .. }));
        self.deleted_dead.iter().copied().chain(stored.filter_map(DeadRange::from_flight))
    }

    /// Archives the dead records from `first` to `last`. They are in the dead-letter topic now, or cannot be
    /// written to it.
    pub fn archive_dead(&mut self, first: i64, last: i64) {
        // The letters of a range are written in the order of their offsets, so a range only shrinks from its
        // start.
        self.deleted_dead.retain_mut(|range| {
            if first <= range.first {
                range.first = range.first.max(last + 1);
            }
            range.first <= range.last
        });
        let is_dead = |flight: &Flight| matches!(flight.status, Status::Dead { .. });
        for flight in self.flights.take(first, last, &is_dead) {
            self.end_flight(flight, ARCHIVED, Outcome::Finished);
        }
    }
}
