//! Chooses records by due time and key. The leader reads the log ahead, and the index keeps what is not finished.

use klamm_base::Now;
use klamm_base::sorting::sort_by_key;
use klamm_config::QueueConfig;

use super::index::{Index, Run, Scanned, backoff_ms};
use super::{Acquired, Demand, PieceKind, SharePartition, push_joined};
use crate::share::ranges::StateRange;

/// Maximum number of stored ranges. A snapshot has all of them in one record, and a batch of the default size holds
/// 52,000.
pub(super) const RANGES_MAX: i64 = 50_000;

/// Where and how the leader continues to read ahead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ScanRequest {
    pub offset: i64,
    pub config: QueueConfig,
    pub reads_committed: bool,
    /// Number of records after which the leader reads no further batch.
    pub records_max: i64,
    generation: u64,
}

/// What keeps later records from being delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    Lookahead,
    Memory,
    Ranges,
}

impl Limit {
    /// The setting, if the limit is one.
    pub fn name(self) -> &'static str {
        match self {
            Limit::Lookahead => "klamm.share.lookahead.records",
            Limit::Memory => "klamm.share.index.memory.max.bytes",
            Limit::Ranges => "stored ranges",
        }
    }
}

/// Numbers of records of a share partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Unfinished records that the leader knows, and that are not in flight.
    pub waiting: i64,
    pub locked: i64,
    /// Totals since the share partition was loaded.
    pub dead: i64,
    pub expired: i64,
    pub invalid_headers: i64,
}

impl SharePartition {
    pub fn has_index(&self) -> bool {
        self.index.is_some()
    }

    pub fn index_bytes(&self) -> usize {
        self.index.as_ref().map_or(0, |index| index.bytes())
    }

    pub fn counts(&self) -> Counts {
        let unfinished = match &self.index {
            Some(index) => index.records(),
            None => self.end - self.start - self.stored.finished_offsets(),
        };
        let waiting = (unfinished - self.flights.offsets()).max(0);
        Counts { waiting, locked: self.flights.acquired(), ..self.totals }
    }

    /// The limit that an index has reached. A small index may grow even without free memory, so that one group cannot
    /// stop all others.
    pub fn reached_limit(&self, has_memory: bool) -> Option<Limit> {
        let index = self.index.as_ref()?;
        let config = self.config.queue?;
        match () {
            () if self.free_ranges() <= 0 => Some(Limit::Ranges),
            () if index.records() >= config.lookahead_records => Some(Limit::Lookahead),
            () if !has_memory && index.records() >= self.config.locks_max => Some(Limit::Memory),
            () => None,
        }
    }

    /// The end of what was read ahead; `None` without an index.
    pub fn scanned_end(&self) -> Option<i64> {
        self.index.as_ref().map(|index| index.end())
    }

    /// `None` without an index, or if it is full.
    pub fn scan_request(&self, has_memory: bool) -> Option<ScanRequest> {
        let index = self.index.as_ref()?;
        let config = self.config.queue?;
        let most = if has_memory { i64::MAX } else { self.config.locks_max }.min(config.lookahead_records);
        let finished = self.piece(index.end(), i64::MAX - 1);
        let offset =
            if matches!(finished.kind, PieceKind::Finished) { finished.last + 1 } else { index.end() };
        let reads_committed = self.config.reads_committed;
        let generation = self.generation;
        let offset = offset.max(self.start);
        let records_max = most - index.records();
        (records_max > 0).then_some(ScanRequest { offset, config, reads_committed, records_max, generation })
    }

    /// Adds what the log has from the offset of the request to `end`. Offsets that `records` lacks have no record for
    /// consumers.
    pub fn add_scanned(
        &mut self,
        request: &ScanRequest,
        records: &[Scanned],
        (end, invalid_headers): (i64, i64),
        now: Now,
    ) {
        if request.generation != self.generation {
            return;
        }
        let mut offset = request.offset.max(self.start);
        let from = offset;
        for scanned in records.iter().filter(|scanned| scanned.last >= from) {
            let first = scanned.first.max(offset);
            self.skip_scanned(offset, first - 1);
            self.add_records(Scanned { first, ..*scanned }, &request.config, now);
            offset = scanned.last + 1;
        }
        self.skip_scanned(offset, end - 1);
        self.index.iter_mut().for_each(|index| index.set_end(end.max(offset)));
        self.totals.invalid_headers += invalid_headers;
        self.advance_start();
    }

    /// When the next record may be acquired, in milliseconds since 1970; `None` if that needs another event.
    pub fn next_due_ms(&mut self) -> Option<i64> {
        (self.flights.offsets() < self.config.locks_max)
            .then(|| self.next_run())
            .flatten()
            .map(|run| run.due_ms())
    }

    /// Acquires the records that have been due for longest. Returns ascending ranges.
    pub fn acquire_due(&mut self, demand: &Demand, now: Now) -> Vec<Acquired> {
        let mut most = demand.max_records.min(self.config.locks_max - self.flights.offsets());
        let mut acquired = Vec::new();
        let mut taken = 0;
        while taken < most {
            let Some(run) = self.next_run().filter(|run| run.due_ms() <= now.wall_ms) else { break };
            let range =
                self.available(run.first(), run.last()).next().filter(|range| range.first == run.first());
            let range = range.unwrap_or_else(|| panic!("{run:?} of the index is not available"));
            // A record that has failed often limits the whole response.
            most = most.min(self.part_max(range.count, demand.max_records).unwrap_or(most));
            if taken >= most {
                break;
            }
            let max = (most - taken).min(if range.count == 0 { self.free_ranges().max(1) } else { most });
            let range = Acquired { last: range.first + range.size().min(max) - 1, ..range };
            self.index.iter_mut().for_each(|index| index.take(run, range.last));
            acquired.push(self.lock(range, demand, now.mono));
            taken += range.size();
        }
        sort_by_key(&mut acquired, |range| range.first);
        acquired.into_iter().fold(Vec::new(), |mut joined, range| {
            push_joined(&mut joined, range);
            joined
        })
    }

    /// Number of records that may be delivered for the first time: each can add a stored range.
    fn free_ranges(&self) -> i64 {
        RANGES_MAX - self.stored.len_when_split() - self.flights.acquired()
    }

    /// Without free ranges, only records that have one already and the oldest record are delivered.
    fn next_run(&mut self) -> Option<Run> {
        let has_ranges = self.free_ranges() > 0;
        let start = self.start;
        let index: &mut Index = self.index.as_mut()?;
        if !has_ranges && index.found.is_none_or(|(offset, _)| offset != start) {
            index.found = Some((start, index.search_new(start)));
        }
        let oldest = index.found.and_then(|(_, run)| run).filter(|_| !has_ranges);
        oldest.into_iter().chain(index.first_run(has_ranges)).min()
    }

    fn add_records(&mut self, mut records: Scanned, config: &QueueConfig, now: Now) {
        while records.first <= records.last {
            let piece = self.piece(records.first, records.last);
            let mut part = Scanned { last: piece.last, ..records };
            let Some(index) = &mut self.index else { return };
            match piece.kind {
                PieceKind::Finished => {}
                PieceKind::InFlight => index.add_in_flight(part, now.wall_ms),
                PieceKind::Available { count: 0 } => index.add(part, false),
                // The end of a back-off is not stored, so it begins again at a new leader.
                PieceKind::Available { count } => {
                    let again =
                        (part.last, now.wall_ms.saturating_add(backoff_ms(config, count, part.first)));
                    let (last, due_ms) = index.kept_backoff(part.first).unwrap_or(again);
                    part.last = part.last.min(last);
                    part.due_ms = part.due_ms.max(due_ms);
                    index.add(part, true);
                }
            }
            records.first = part.last + 1;
        }
    }

    fn skip_scanned(&mut self, mut first: i64, last: i64) {
        while first <= last {
            let piece = self.piece(first, last);
            let is_finished = |offset| self.stored.at(offset).is_some_and(StateRange::is_finished);
            let has_neighbour = first == self.start || is_finished(first - 1) || is_finished(piece.last + 1);
            let Some(index) = &mut self.index else { return };
            match piece.kind {
                PieceKind::Finished => {}
                PieceKind::InFlight => {
                    index.add_in_flight(Scanned { first, last: piece.last, due_ms: 0, key: None }, 0)
                }
                PieceKind::Available { count: 0 } if !has_neighbour => index.add_skipped(first, piece.last),
                PieceKind::Available { count } => {
                    self.totals.expired += if count > 0 { piece.last - first + 1 } else { 0 };
                    self.store(StateRange::archived(first, piece.last));
                }
            }
            first = piece.last + 1;
        }
    }
}
