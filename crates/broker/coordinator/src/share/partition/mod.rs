//! A share partition at the leader of its partition: which records are delivered next, and which are locked (Kafka:
//! `SharePartition`).
//!
//! ```text
//! from        on                                           stored as      then, when the write is committed
//! available   acquired by a member                         -              (acquired at once)
//! acquired    the response is not sent                     -              (available at once)
//! acquired    accepted                                     ACKNOWLEDGED   finished
//! acquired    released, lock expired, session closed       AVAILABLE      available, or waiting with a back-off
//! acquired    the same at the delivery limit; rejected     ARCHIVED       finished
//!             ... with a dead-letter topic                 ARCHIVING      dead
//! dead        written to the dead-letter topic             ARCHIVED       finished
//! any         aborted, or no longer in the log             ARCHIVED       (finished at once)
//! ```
//! Nothing is rolled back: when a write fails for good, the leader drops the share partition and loads it again.
//!
//! - `flights`: offsets that are acquired, being stored or dead; `acknowledge`: how they end; `writes`: their storage
//! - `window`: chooses records as Kafka does; `queue`: chooses them by time and key, with an `index` of waiting records

mod acknowledge;
mod check;
mod flights;
mod index;
mod queue;
mod window;
mod writes;

use std::sync::Arc;

use klamm_base::{Mono, Now, SortedMap};
use klamm_config::ShareGroupConfig;

pub use self::acknowledge::{Acknowledgement, acknowledgement_type};
use self::flights::{Flight, Flights, Status};
use self::index::Index;
pub use self::index::{DELIVER_AT, Scanned, due_ms, key_hash};
pub use self::queue::{Counts, Limit, ScanRequest};
pub use self::window::{LogBatch, ReadPlan};
pub use self::writes::DeadRange;
use super::ranges::{ARCHIVING, HIGHEST_COUNT, StateRange, StateRanges};
use super::shard::contract::ShareState;

/// Smaller corrections of the wall clock do not affect an index.
const CLOCK_STEP_MS: i64 = 1_000;
/// With this many stored ranges, finished ones are stored in a form that merges, also without an index.
const MANY_RANGES: usize = 20_000;

/// Offsets that a member has got, with the number of this delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Acquired {
    pub first: i64,
    pub last: i64,
    pub count: i16,
}

/// What a member asks for.
#[derive(Clone, Debug)]
pub struct Demand {
    pub member_id: Arc<str>,
    pub max_records: i64,
    /// Whether `max_records` is exact. Otherwise a batch of the log is acquired completely.
    pub is_exact: bool,
    /// Number of records after which the acquired range is split at the next batch.
    pub batch_size: i64,
}

/// The state of one group in one partition.
#[derive(Debug)]
pub struct SharePartition {
    config: Arc<ShareGroupConfig>,
    state_epoch: i32,
    /// All offsets below are finished.
    start: i64,
    /// No offset from here on has been delivered or stored.
    end: i64,
    /// What the coordinator has from `start` on, when all writes are committed.
    stored: StateRanges,
    flights: Flights,
    /// Dead records below `start`, which were removed from the log before their letters were written.
    deleted_dead: Vec<DeadRange>,
    writes: writes::Writes,
    /// Without an index: the ranges in which offsets were first acquired, as first offset by last offset. They are
    /// delivered again in the same ranges.
    batches: SortedMap<i64, i64>,
    /// Set for groups with delays, back-off or order.
    index: Option<Box<Index>>,
    /// Number of indexes that were begun, so that no index gets what was read for an earlier one.
    generation: u64,
    /// The reading of the clocks with the latest wall time.
    latest: Now,
    totals: Counts,
}

impl SharePartition {
    /// Continues with the state of the coordinator, whose start is an offset.
    pub fn new(state: ShareState, config: Arc<ShareGroupConfig>) -> SharePartition {
        let bounded = |range: StateRange| StateRange { count: range.count.clamp(0, HIGHEST_COUNT), ..range };
        let mut stored: StateRanges = state.ranges.into_iter().map(bounded).collect();
        stored.prune(state.start);
        let mut flights = Flights::default();
        for range in stored.iter().filter(|range| range.state == ARCHIVING) {
            let status = Status::Dead { is_rejected: range.count < config.delivery_limit };
            flights.insert(Flight { first: range.first, last: range.last, count: range.count, status });
        }
        let end = stored.iter().next_back().map_or(state.start, |range| range.last + 1);
        let mut partition = SharePartition {
            config,
            state_epoch: state.state_epoch,
            start: state.start,
            end,
            stored,
            flights,
            deleted_dead: Vec::new(),
            writes: writes::Writes::default(),
            batches: SortedMap::new(),
            index: None,
            generation: 0,
            latest: Now { mono: Mono::ZERO, wall_ms: 0 },
            totals: Counts::default(),
        };
        partition.advance_start();
        partition.rebuild();
        partition
    }

    pub fn config(&self) -> &Arc<ShareGroupConfig> {
        &self.config
    }

    pub fn state_epoch(&self) -> i32 {
        self.state_epoch
    }

    /// Applies the present settings of the group. Locks remain.
    pub fn set_config(&mut self, config: &Arc<ShareGroupConfig>) {
        if *self.config != **config {
            let old = std::mem::replace(&mut self.config, config.clone());
            if old.queue != config.queue
                || (config.queue.is_some() && old.reads_committed != config.reads_committed)
            {
                self.rebuild();
            }
        }
    }

    /// Builds the index again if the wall clock was set back, because its due times were calculated from that clock.
    pub fn follow_clock(&mut self, now: Now) {
        let back_ms = self.latest.wall_ms - now.wall_ms;
        // A thread may pass an old reading, in which both clocks are behind.
        let age_ms = (self.latest.mono.0.saturating_sub(now.mono.0) / 1_000) as i64;
        let is_set_back = back_ms - age_ms > CLOCK_STEP_MS;
        if back_ms <= 0 || is_set_back {
            self.latest = now;
        }
        if is_set_back && self.index.is_some() {
            self.rebuild();
        }
    }

    /// The offset below which all records are finished.
    pub fn start(&self) -> i64 {
        self.start
    }

    /// When [`SharePartition::expire_locks`] has something to do. May be too early, but not too late.
    pub fn next_expiry(&self) -> Mono {
        self.flights.next_expiry()
    }

    /// Retention or DeleteRecords has removed the records below `log_start`. Returns whether any of them was unfinished.
    pub fn skip_to(&mut self, log_start: i64) -> bool {
        if log_start <= self.start {
            return false;
        }
        let finished = self.stored.finished_offsets();
        self.stored.prune(log_start);
        let removed = self.flights.take(0, log_start - 1, &|_| true);
        self.deleted_dead.extend(removed.iter().filter_map(DeadRange::of));
        let in_flight: i64 = removed.iter().map(Flight::size).sum();
        if let Some(index) = &self.index {
            let known = index.end().min(log_start) - self.start - index.skipped_below(log_start);
            self.totals.expired += (known - (finished - self.stored.finished_offsets()) - in_flight).max(0);
        }
        self.start = log_start;
        self.end = self.end.max(log_start);
        self.writes.must_store_start();
        self.advance_start();
        if let Some(earlier) = self.index.take() {
            self.rebuild();
            self.index.iter_mut().for_each(|index| index.keep_backoffs_of(&earlier));
        }
        true
    }

    /// Makes records available again whose response was not sent. This is no delivery.
    pub fn undo(&mut self, member_id: &str, acquired: &[Acquired]) {
        for range in acquired {
            for flight in self.flights.take_acquired(member_id, range.first, range.last) {
                if let Some(index) = &mut self.index {
                    index.put_back(flight.first, flight.last, flight.count > 1, 0);
                }
            }
        }
    }

    /// Of the offsets that a member has just acquired, those from `first` to `last` have no record for it: they are
    /// aborted, or compaction has removed them.
    pub fn discard(&mut self, member_id: &str, acquired: &[Acquired], (first, last): (i64, i64)) {
        let parts = acquired.iter().filter(|range| range.first <= last && first <= range.last);
        let flights = parts
            .flat_map(|it| self.flights.take_acquired(member_id, it.first.max(first), it.last.min(last)));
        for flight in flights.collect::<Vec<_>>() {
            if let Some(index) = &mut self.index {
                index.finish(flight.first, flight.last);
                self.totals.expired += flight.size();
            }
            self.store(StateRange::archived(flight.first, flight.last));
        }
        self.advance_start();
    }

    /// Applies a change, and adds it to the next write.
    fn store(&mut self, mut range: StateRange) {
        if let Some(index) = self.index.as_mut().filter(|_| range.is_finished()) {
            let (first, last) = index.join_skipped(range.first, range.last);
            range = StateRange::archived(first, last);
        } else if range.is_finished() && self.stored.len() >= MANY_RANGES {
            range = StateRange::archived(range.first, range.last);
        }
        self.stored.merge(range);
        self.writes.add(range);
        self.end = self.end.max(range.last + 1);
    }

    /// Moves the start behind the finished offsets whose writes are committed.
    fn advance_start(&mut self) {
        let in_flight = self.flights.at_or_after(self.start).map_or(i64::MAX, |flight| flight.first);
        while let Some(range) =
            self.stored.at(self.start).filter(|it| it.is_finished() && self.start < in_flight)
        {
            self.start = in_flight.min(range.last + 1);
        }
        self.stored.prune(self.start);
        while self.batches.first_key_value().is_some_and(|(last, _)| *last < self.start) {
            self.batches.pop_first();
        }
    }

    /// Begins to choose records in the way that the settings demand.
    fn rebuild(&mut self) {
        self.generation += 1;
        self.index = self.config.queue.map(|_| Box::new(Index::new(self.start)));
        self.batches.clear();
        if self.index.is_none() {
            self.batches.extend(self.stored.iter().map(|range| (range.last, range.first)));
        }
    }

    /// The offsets from `offset` on that are alike, up to `last`.
    fn piece(&self, offset: i64, last: i64) -> Piece {
        let flight = self.flights.at_or_after(offset);
        let stored = self.stored.at_or_after(offset);
        if let Some(flight) = flight.filter(|flight| flight.first <= offset) {
            return Piece { last: flight.last.min(last), kind: PieceKind::InFlight };
        }
        let last = flight.map_or(last, |flight| last.min(flight.first - 1));
        let (end, kind) = match stored {
            None => (last, PieceKind::Available { count: 0 }),
            Some(range) if range.first > offset => (range.first - 1, PieceKind::Available { count: 0 }),
            Some(range) if range.is_finished() => (range.last, PieceKind::Finished),
            Some(range) => (range.last, PieceKind::Available { count: range.count }),
        };
        Piece { last: last.min(end), kind }
    }

    /// The available offsets from `first` to `last`, with the number of their past deliveries.
    fn available(&self, mut first: i64, last: i64) -> impl Iterator<Item = Acquired> {
        std::iter::from_fn(move || {
            while first <= last {
                let piece = self.piece(first, last);
                let first = std::mem::replace(&mut first, piece.last + 1);
                if let PieceKind::Available { count } = piece.kind {
                    return Some(Acquired { first, last: piece.last, count });
                }
            }
            None
        })
    }

    /// Locks available offsets; `range.count` is the number of their past deliveries.
    fn lock(&mut self, range: Acquired, demand: &Demand, now: Mono) -> Acquired {
        let first = range.first;
        let last = range.last;
        let count = (range.count + 1).min(HIGHEST_COUNT);
        let until = now.plus_ms(self.config.lock_duration_ms.into());
        let status = Status::Acquired { member_id: demand.member_id.clone(), until };
        self.flights.insert(Flight { first, last, count, status });
        self.end = self.end.max(last + 1);
        Acquired { first, last, count }
    }

    /// How many of `size` records that have failed `deliveries` times are delivered together; `None` means all. From
    /// half the delivery limit on, the number halves with each delivery, and the last delivery has a single record. A
    /// record that crashes its consumer then takes no other record with it.
    fn part_max(&self, deliveries: i16, size: i64) -> Option<i64> {
        let limit = self.config.delivery_limit;
        let halvings = deliveries - (limit / 2 + limit % 2).max(2) + 1;
        let is_last = limit > 2 && deliveries >= limit - 1;
        (halvings > 0).then(|| if is_last { 1 } else { (size >> halvings.min(62)).max(1) })
    }
}

/// Offsets up to `last` of one kind.
struct Piece {
    last: i64,
    kind: PieceKind,
}

enum PieceKind {
    Available { count: i16 },
    InFlight,
    Finished,
}

impl Acquired {
    /// Number of offsets.
    pub fn size(&self) -> i64 {
        self.last - self.first + 1
    }
}

/// Appends a range, or extends the last one.
fn push_joined(all: &mut Vec<Acquired>, range: Acquired) {
    match all.last_mut() {
        Some(last) if last.last + 1 == range.first && last.count == range.count => last.last = range.last,
        _ => all.push(range),
    }
}
