//! A share partition at the leader of its partition: which records are delivered next, and which are locked
//! (Kafka: `SharePartition`).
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
//! Nothing is rolled back, because a write that has failed may have been committed. When a write fails for
//! good, the leader drops the share partition and loads it again. These transitions keep invariant 47.
//!
//! - `flights`: the offsets that are acquired, being stored or dead
//! - `acknowledge`: how locks end
//! - `writes`: how changes reach the share coordinator
//! - `window`: chooses records in the order of the log, as Kafka does
//! - `queue`: chooses records by due time and key, with an `index` of the waiting records

mod acknowledge;
mod check;
mod flights;
mod index;
mod queue;
mod window;
mod writes;

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_base::{Mono, Now};
use klamm_settings::ShareGroupConfig;

pub use self::acknowledge::{Acknowledgement, acknowledgement_type};
use self::flights::{Flight, Flights, Status};
use self::index::{Attempt, Index};
pub use self::index::{DELIVER_AT, DueTime, Scanned, due_time, key_hash};
pub use self::queue::{Counts, Limit, ScanRequest};
pub use self::window::{LogBatch, ReadPlan};
pub use self::writes::DeadRange;
use super::ranges::{ARCHIVING, HIGHEST_COUNT, StateRange, StateRanges};
use super::shard::contract::ShareState;

/// An index is built again if the wall clock is set back by more than this.
const CLOCK_STEP_MS: i64 = 1_000;
/// From this number of stored ranges on, finished offsets are stored as [`StateRange::archived`], which
/// merges with its neighbours. A share partition with an index always stores them in that form.
const MANY_RANGES: usize = 20_000;
/// A due time that has always passed.
const AT_ONCE_MS: i64 = 0;

/// Offsets that a member has acquired, with the number of this delivery.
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
    /// Number of records after which the acquired range is split, at the start of the next batch of the log.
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
    /// The ranges from `start` on that the coordinator will have when all writes are committed.
    stored: StateRanges,
    flights: Flights,
    /// Dead records below `start`, which were removed from the log before their letters were written.
    deleted_dead: Vec<DeadRange>,
    writes: writes::Writes,
    /// The ranges in which offsets were first acquired, so that they are delivered again in the same ranges.
    /// The map leads from the last offset of a range to its first one. It is empty if there is an index.
    batches: BTreeMap<i64, i64>,
    /// Only groups with delays, back-off or order have an index.
    index: Option<Box<Index>>,
    /// Increases whenever the index is replaced, so that a new index ignores what was read for an earlier
    /// one.
    generation: u64,
    /// The reading of the clocks with the latest wall time, to notice when the wall clock is set back.
    latest: Now,
    /// The counts that only increase. [`SharePartition::counts`] calculates the others.
    totals: Counts,
}

impl SharePartition {
    /// Continues with the state that the coordinator has stored. The caller has replaced `NO_START` by an
    /// offset.
    pub fn new(state: ShareState, config: Arc<ShareGroupConfig>) -> SharePartition {
        let bounded = |range: StateRange| StateRange { count: range.count.clamp(0, HIGHEST_COUNT), ..range };
        let mut stored: StateRanges = state.ranges.into_iter().map(bounded).collect();
        stored.prune(state.start);
        let mut flights = Flights::default();
        for range in stored.iter().filter(|range| range.state == ARCHIVING) {
            // The cause is not stored, but below the delivery limit only a rejection makes a record dead.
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
            batches: BTreeMap::new(),
            index: None,
            generation: 0,
            latest: Now { mono: Mono::ZERO, wall_ms: 0 },
            totals: Counts::default(),
        };
        partition.advance_start();
        partition.reset_index();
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
        if *self.config == **config {
            return;
        }
        let old = std::mem::replace(&mut self.config, config.clone());
        let has_new_isolation = old.reads_committed != config.reads_committed;
        let is_index_outdated = old.queue != config.queue || (config.queue.is_some() && has_new_isolation);
        if is_index_outdated {
            self.reset_index();
        }
    }

    /// Builds the index again if the wall clock was set back, because its due times were calculated from that
    /// clock.
    pub fn follow_clock(&mut self, now: Now) {
        let wall_behind_ms = self.latest.wall_ms - now.wall_ms;
        // A thread may pass an old reading. Both clocks are behind in it, although neither was set back.
        let mono_behind_ms = (self.latest.mono.0.saturating_sub(now.mono.0) / 1_000) as i64;
        let is_set_back = wall_behind_ms - mono_behind_ms > CLOCK_STEP_MS;
        if wall_behind_ms <= 0 || is_set_back {
            self.latest = now;
        }
        if is_set_back && self.index.is_some() {
            self.reset_index();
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

    /// Moves the start to `log_start`, because retention or DeleteRecords has removed the records below it.
    /// Returns whether any of them was unfinished.
    pub fn skip_to(&mut self, log_start: i64) -> bool {
        if log_start <= self.start {
            return false;
        }
        let finished_before = self.stored.finished_offsets();
        self.stored.prune(log_start);
        let removed = self.flights.take(0, log_start - 1, &|_| true);
        self.deleted_dead.extend(removed.iter().filter_map(DeadRange::from_flight));
        if let Some(index) = &self.index {
            // Of the removed records that the index has read, those that were still waiting have expired.
            let scanned = index.end().min(log_start) - self.start - index.skipped_below(log_start);
            let finished = finished_before - self.stored.finished_offsets();
            let in_flight: i64 = removed.iter().map(Flight::size).sum();
            self.totals.expired += (scanned - finished - in_flight).max(0);
        }
        self.start = log_start;
        self.end = self.end.max(log_start);
        self.writes.must_store_start();
        self.advance_start();
        if let Some(earlier) = self.index.take() {
            self.reset_index();
            if let Some(index) = &mut self.index {
                index.keep_backoffs_of(&earlier);
            }
        }
        true
    }

    /// Makes acquired records available again because their response was not sent. Their delivery count stays
    /// what it was before.
    pub fn undo(&mut self, member_id: &str, acquired: &[Acquired]) {
        for range in acquired {
            for flight in self.flights.take_acquired(member_id, range.first, range.last) {
                if let Some(index) = &mut self.index {
                    let attempt = if flight.count > 1 { Attempt::Retry } else { Attempt::First };
                    index.put_back(flight.first, flight.last, attempt, AT_ONCE_MS);
                }
            }
        }
    }

    /// Archives the offsets from `first` to `last` among those that a member has just acquired. The log has
    /// no records for the member there: they are aborted, or compaction has removed them.
    pub fn discard(&mut self, member_id: &str, acquired: &[Acquired], first: i64, last: i64) {
        let overlapping = acquired.iter().filter(|range| range.first <= last && first <= range.last);
        for range in overlapping {
            let flights = self.flights.take_acquired(member_id, range.first.max(first), range.last.min(last));
            for flight in flights {
                if let Some(index) = &mut self.index {
                    index.finish(flight.first, flight.last);
                    self.totals.expired += flight.size();
                }
                self.store(StateRange::archived(flight.first, flight.last));
            }
        }
        self.advance_start();
    }

    /// Applies a change, and adds it to the next write.
    fn store(&mut self, mut range: StateRange) {
        // All ranges must fit into one snapshot. Finished ranges may give up their state and count, so that
        // they merge with their neighbours.
        if range.is_finished() {
            if let Some(index) = &mut self.index {
                let (first, last) = index.join_skipped(range.first, range.last);
                range = StateRange::archived(first, last);
            } else if self.stored.len() >= MANY_RANGES {
                range = StateRange::archived(range.first, range.last);
            }
        }
        self.stored.merge(range);
        self.writes.add(range);
        self.end = self.end.max(range.last + 1);
    }

    /// Moves the start past the finished offsets whose writes are committed.
    fn advance_start(&mut self) {
        let old = self.start;
        // `stored` also has the changes that are not committed yet. Their offsets are still in flight.
        let first_in_flight = self.flights.at_or_after(self.start).map_or(i64::MAX, |flight| flight.first);
        while self.start < first_in_flight {
            let Some(finished) = self.stored.at(self.start).filter(|range| range.is_finished()) else {
                break;
            };
            self.start = first_in_flight.min(finished.last + 1);
        }
        assert!(self.start >= old, "invariant 47: the start offset went from {old} back to {}", self.start);
        self.stored.prune(self.start);
        while self.batches.first_key_value().is_some_and(|(last, _)| *last < self.start) {
            self.batches.pop_first();
        }
    }

    /// Begins again with an empty index, or without one if the settings of the group need none.
    fn reset_index(&mut self) {
        self.generation += 1;
        self.index = self.config.queue.map(|_| Box::new(Index::new(self.start)));
        self.batches.clear();
        if self.index.is_none() {
            self.batches.extend(self.stored.iter().map(|range| (range.last, range.first)));
        }
    }

    /// The state of `offset`, and how far the following offsets share it. The piece ends at `last` at the
    /// latest.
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
    fn available(&self, first: i64, last: i64) -> impl Iterator<Item = Acquired> {
        let mut next = first;
        std::iter::from_fn(move || {
            while next <= last {
                let first = next;
                let piece = self.piece(first, last);
                next = piece.last + 1;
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
        let piece = self.piece(first, last);
        assert!(
            matches!(piece.kind, PieceKind::Available { .. }) && piece.last == last,
            "invariant 47: {} acquires the offsets {first} to {last}, of which some are in flight or finished",
            demand.member_id
        );
        let count = (range.count + 1).min(HIGHEST_COUNT);
        let until = now.plus_ms(self.config.lock_duration_ms.into());
        let status = Status::Acquired { member_id: demand.member_id.clone(), until };
        self.flights.insert(Flight { first, last, count, status });
        self.end = self.end.max(last + 1);
        Acquired { first, last, count }
    }

    /// How many of `size` records that have failed `deliveries` times are delivered together; `None` means
    /// all. From half the delivery limit on, the number halves with each delivery, and the last delivery has
    /// a single record. A record that crashes its consumer then takes no other record with it.
    fn redelivery_max(&self, deliveries: i16, size: i64) -> Option<i64> {
        let limit = self.config.delivery_limit;
        let halving_begins = (limit / 2 + limit % 2).max(2);
        let halvings = deliveries - halving_begins + 1;
        if halvings <= 0 {
            return None;
        }
        let is_last_delivery = limit > 2 && deliveries >= limit - 1;
        if is_last_delivery {
            return Some(1);
        }
        Some((size >> halvings.min(62)).max(1))
    }
}

/// Consecutive offsets with the same state, from a given offset to `last`.
struct Piece {
    last: i64,
    kind: PieceKind,
}

enum PieceKind {
    /// `count` is the number of past deliveries.
    Available {
        count: i16,
    },
    InFlight,
    Finished,
}

impl Acquired {
    /// Number of offsets.
    pub fn size(&self) -> i64 {
        self.last - self.first + 1
    }
}

/// Appends a range, or extends the previous one if the range continues it with the same delivery count.
fn push_joined(all: &mut Vec<Acquired>, range: Acquired) {
    match all.last_mut() {
        Some(previous) if previous.last + 1 == range.first && previous.count == range.count => {
            previous.last = range.last;
        }
        _ => all.push(range),
    }
}
