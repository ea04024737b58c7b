//! Invariants of a share partition, for tests.

use super::SharePartition;
use super::flights::Status;
use super::runs::FIRST_KEY;
use crate::share::extension::Room;
use crate::share::ranges::RECORD_RANGES_MAX;

impl SharePartition {
    /// # Panics
    /// If an invariant does not hold.
    pub fn validate(&self) {
        assert!(self.start <= self.end, "start {} <= end {}", self.start, self.end);
        let mut next = self.start;
        for flight in self.flights.iter() {
            assert!(next <= flight.first && flight.last < self.end, "{flight:?} from {next} to {}", self.end);
            let finished = self.stored.at(flight.first).filter(|range| range.is_finished());
            assert!(
                finished.is_none() || matches!(flight.status, Status::Storing { .. }),
                "{flight:?} is finished"
            );
            next = flight.last + 1;
        }
        let Some(index) = &self.index else { return };
        let fits = self.room != Room::OneRecord || self.stored.len() <= RECORD_RANGES_MAX + 1;
        assert!(fits, "{} stored ranges", self.stored.len());
        for run in index.new.iter_from(FIRST_KEY).chain(index.retries.iter_from(FIRST_KEY)) {
            let available: i64 = self.available(run.first(), run.last()).map(|range| range.size()).sum();
            assert_eq!(available, run.last() - run.first() + 1, "available offsets of {run:?}");
            assert!(self.start <= run.first() && run.last() < index.end(), "{run:?} is outside of the index");
        }
        let begin = self.first_in_log();
        let end = index.end().max(begin);
        let available: i64 = self.available(begin, end - 1).map(|range| range.size()).sum();
        let flights = self.flights.iter().map(|flight| (flight.first, flight.last));
        let others = flights.chain(self.dead_from(0).map(|range| (range.first, range.last)));
        let in_flight: i64 = others.map(|(first, last)| (end.min(last + 1) - first.max(begin)).max(0)).sum();
        assert_eq!(index.records(), available + in_flight - index.skipped_below(end), "records of the index");
        assert_eq!(index.skipped_offsets(), index.skipped_below(i64::MAX), "skipped offsets");
    }
}
