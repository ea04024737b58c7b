//! How locks end: by an acknowledgement, by their expiry, or with the session.

use klamm_base::{ErrorCode, Now};

use super::SharePartition;
use super::flights::{Flight, Outcome, Status};
use super::index::backoff_ms;
use crate::share::ranges::{ACKNOWLEDGED, ARCHIVED, ARCHIVING, AVAILABLE, StateRange};
use crate::share::shard::contract::StateRefusal;

/// What a consumer can say about a record (Kafka: `AcknowledgeType`).
pub mod acknowledgement_type {
    /// The offset has no record for consumers.
    pub const GAP: i8 = 0;
    pub const ACCEPT: i8 = 1;
    pub const RELEASE: i8 = 2;
    pub const REJECT: i8 = 3;
    /// The lock begins again.
    pub const RENEW: i8 = 4;
}

use acknowledgement_type::{ACCEPT, GAP, REJECT, RELEASE, RENEW};

/// Offsets from `first` to `last` with one of the [`acknowledgement_type`]s.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Acknowledgement {
    pub first: i64,
    pub last: i64,
    pub kind: i8,
}

impl Acknowledgement {
    /// Appends the ranges of one batch of a request. `types` has one type for all offsets, or one for each.
    ///
    /// # Errors
    /// INVALID_REQUEST if the batch is malformed, or begins before the end of the previous one.
    pub fn add_batch(
        all: &mut Vec<Acknowledgement>,
        (first, last): (i64, i64),
        types: &[i8],
        may_renew: bool,
    ) -> Result<(), ErrorCode> {
        let highest = if may_renew { RENEW } else { REJECT };
        let has_all = types.len() == 1 || last.checked_sub(first) == Some(types.len() as i64 - 1);
        let is_ordered = all.last().map_or(-1, |before| before.last) <= first && first <= last;
        if !is_ordered || !has_all || !types.iter().all(|kind| (GAP..=highest).contains(kind)) {
            return Err(ErrorCode::InvalidRequest);
        }
        if let [kind] = *types {
            all.push(Acknowledgement { first, last, kind });
            return Ok(());
        }
        let mut done = 0;
        for run in types.chunk_by(|a, b| a == b) {
            let size = run.len() as i64;
            all.push(Acknowledgement { first: first + done, last: first + (done + size - 1), kind: run[0] });
            done += size;
        }
        Ok(())
    }
}

impl SharePartition {
    /// Applies all acknowledgements of a member, or none. They are confirmed when [`SharePartition::last_write`] is
    /// committed.
    ///
    /// # Errors
    /// INVALID_RECORD_STATE for offsets that the member has not locked, INVALID_REQUEST for those that no member ever had.
    pub fn acknowledge(
        &mut self,
        member_id: &str,
        all: &[Acknowledgement],
        now: Now,
    ) -> Result<(), StateRefusal> {
        let mut checked_end = i64::MIN;
        // Offsets below the start are finished, or no longer in the log.
        for acknowledgement in all.iter().filter(|acknowledgement| acknowledgement.last >= self.start) {
            self.check_acknowledgement(member_id, acknowledgement, checked_end)?;
            checked_end = acknowledgement.last + i64::from(acknowledgement.kind != RENEW);
        }
        for &Acknowledgement { first, last, kind } in all {
            for flight in self.flights.take_acquired(member_id, first, last) {
                self.apply(flight, kind, now);
            }
        }
        Ok(())
    }

    /// Releases all records of a member whose session has ended. They get no back-off.
    pub fn release_member(&mut self, member_id: &str) {
        for flight in self.flights.take_acquired(member_id, 0, i64::MAX) {
            self.release(flight, 0);
        }
    }

    pub fn expire_locks(&mut self, now: Now) {
        if self.flights.next_expiry() <= now.mono {
            self.flights
                .take_expired(now.mono)
                .into_iter()
                .for_each(|flight| self.apply(flight, RELEASE, now));
        }
    }

    fn check_acknowledgement(
        &self,
        member_id: &str,
        acknowledgement: &Acknowledgement,
        checked_end: i64,
    ) -> Result<(), StateRefusal> {
        let invalid = |message| Err(StateRefusal::new(ErrorCode::InvalidRecordState, message));
        if self.end <= self.start {
            return invalid("No record of the partition is acquired.");
        }
        if acknowledgement.last >= self.end {
            return Err(StateRefusal::new(
                ErrorCode::InvalidRequest,
                "The offsets are past the acquired records.",
            ));
        }
        let mut offset = acknowledgement.first.max(self.start);
        while offset <= acknowledgement.last {
            match self
                .flights
                .at_or_after(offset)
                .filter(|flight| flight.first <= offset && checked_end <= offset)
            {
                Some(flight) if flight.is_acquired_by(member_id) => offset = flight.last + 1,
                Some(Flight { status: Status::Acquired { .. }, .. }) => {
                    return invalid("Another member has acquired the records.");
                }
                _ => return invalid("The records are not acquired; their lock may have expired."),
            }
        }
        match acknowledgement.kind == RENEW && !self.config.allows_renewal {
            true => invalid("Renewing acquisition locks is not enabled for the group."),
            false => Ok(()),
        }
    }

    fn apply(&mut self, mut flight: Flight, kind: i8, now: Now) {
        match kind {
            GAP => self.end_flight(flight, ARCHIVED, Outcome::Finished),
            ACCEPT => self.end_flight(flight, ACKNOWLEDGED, Outcome::Finished),
            REJECT => self.give_up(flight, true),
            RELEASE => {
                let wait_ms =
                    self.config.queue.map_or(0, |queue| backoff_ms(&queue, flight.count, flight.first));
                self.release(flight, now.wall_ms.saturating_add(wait_ms));
            }
            _ => {
                if let Status::Acquired { until, .. } = &mut flight.status {
                    *until = now.mono.plus_ms(self.config.lock_duration_ms.into());
                }
                self.flights.insert(flight);
            }
        }
    }

    fn release(&mut self, flight: Flight, from_ms: i64) {
        match flight.count < self.config.delivery_limit {
            true => self.end_flight(flight, AVAILABLE, Outcome::Available { from_ms }),
            false => self.give_up(flight, false),
        }
    }

    fn give_up(&mut self, flight: Flight, is_rejected: bool) {
        self.totals.dead += flight.size();
        match self.config.dead_letter_topic {
            Some(_) => self.end_flight(flight, ARCHIVING, Outcome::Dead { is_rejected }),
            None => self.end_flight(flight, ARCHIVED, Outcome::Finished),
        }
    }

    pub(super) fn end_flight(&mut self, flight: Flight, state: i8, outcome: Outcome) {
        self.store(StateRange { first: flight.first, last: flight.last, state, count: flight.count });
        let status = Status::Storing { write: self.last_write(), outcome };
        self.flights.insert(Flight { status, ..flight });
    }
}
