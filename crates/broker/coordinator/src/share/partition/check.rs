//! Invariants of a share partition, for tests.

use super::SharePartition;
use super::flights::Status;
use super::queue::RANGES_MAX;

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
        assert!(self.stored.len() as i64 <= RANGES_MAX + 1, "{} stored ranges", self.stored.len());
        for run in index.runs() {
            let available: i64 = self.available(run.first(), run.last()).map(|range| range.size()).sum();
            assert_eq!(available, run.last() - run.first() + 1, "available offsets of {run:?}");
            assert!(self.start <= run.first() && run.last() < index.end(), "{run:?} is outside of the index");
        }
        let end = index.end().max(self.start);
        let available: i64 = self.available(self.start, end - 1).map(|range| range.size()).sum();
        let in_flight: i64 =
            self.flights.iter().map(|flight| (end.min(flight.last + 1) - flight.first).max(0)).sum();
        assert_eq!(index.records(), available + in_flight - index.skipped_below(end), "records of the index");
    }
}
