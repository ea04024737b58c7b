//! Unfinished records that the log no longer has. They are counted, so that the operator can be told.

use super::flights::{Flight, Outcome, Status};
use super::{Acquired, PieceKind, SharePartition};
use crate::share::ranges::{ARCHIVING, StateRange};

impl SharePartition {
    /// Finishes the records below `log_start`, because retention or DeleteRecords has removed them. Dead ones stay
    /// until their letters are written. Returns whether it has not known that start before.
    pub fn skip_to(&mut self, log_start: i64) -> bool {
        let from = self.first_in_log();
        if log_start <= from {
            return false;
        }
        let waiting: i64 = self.available(from, log_start - 1).map(|range| range.size()).sum();
        let skipped = self.index.as_ref().map_or(0, |index| index.skipped_below(log_start));
        let unfinished = self.unfinished_between(from, log_start - 1);
        let is_removed =
            |flight: &Flight| !matches!(flight.status, Status::Storing { outcome: Outcome::Dead(_), .. });
        let removed = self.flights.take(0, log_start - 1, &is_removed);
        let in_flight: i64 = removed.iter().filter(|flight| !flight.is_finishing()).map(Flight::size).sum();
        self.totals.expired += waiting - skipped + in_flight;

        self.log_start = log_start;
        self.scanning.drop_pending_read();
        self.end = self.end.max(log_start);
        match &mut self.index {
            Some(index) if log_start < index.end() => index.remove_below(log_start, unfinished - skipped),
            Some(_) => self.reset_index(),
            None => {}
        }
        let below = self.stored.iter().take_while(|range| range.first < log_start);
        let dead: Vec<StateRange> = below.filter(|range| range.state == ARCHIVING).collect();
        let start = dead.first().map_or(log_start, |range| range.first);
        assert!(
            start >= self.start,
            "invariant 47: the start offset goes from {} back to {start}",
            self.start
        );
        self.start = start;
        let mut next = self.start;
        for (first, last) in
            dead.iter().map(|range| (range.first, range.last)).chain([(log_start, log_start)])
        {
            if next < first {
                self.store(StateRange::archived(next, first - 1));
            }
            next = last + 1;
        }
        // Offsets without records are finished together with a neighbour, but those before them are gone now.
        let next_skipped = self.index.as_mut().map(|index| index.join_skipped(log_start, log_start - 1));
        if let Some((first, last)) = next_skipped.filter(|(first, last)| first <= last) {
            self.store(StateRange::archived(first, last));
        }
        self.writes.request();
        self.advance_start();
        true
    }

    /// Archives the offsets from `first` to `last` among those that a member has just acquired. The log has
    /// no records for the member there: they are aborted, or compaction has removed them.
    pub fn discard(&mut self, member_id: &str, acquired: &[Acquired], first: i64, last: i64) {
        let overlapping = acquired.iter().filter(|range| range.first <= last && first <= range.last);
        for range in overlapping {
            let flights = self.flights.take_acquired(member_id, range.first.max(first), range.last.min(last));
            for flight in flights {
                self.expire(flight.first, flight.last);
            }
        }
        self.advance_start();
    }

    /// Finishes offsets without records that the caller has taken out of the flights, or out of the index.
    pub(super) fn expire(&mut self, first: i64, last: i64) {
        // Only an index knows that the offsets have had records.
        if let Some(index) = &mut self.index {
            index.finish(first, last);
            self.totals.expired += last - first + 1;
        }
        self.store(StateRange::archived(first, last));
    }

    /// Number of the offsets from `first` to `last` that are available, in flight or dead.
    fn unfinished_between(&self, mut first: i64, last: i64) -> i64 {
        let mut count = 0;
        while first <= last {
            let piece = self.piece(first, last);
            if !matches!(piece.kind, PieceKind::Finished) {
                count += piece.last - first + 1;
            }
            first = piece.last + 1;
        }
        count
    }

    /// The first offset that may be unfinished and is still in the log. Only dead records are before it.
    pub(super) fn first_in_log(&self) -> i64 {
        self.start.max(self.log_start)
    }
}
