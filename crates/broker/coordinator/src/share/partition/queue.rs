//! Chooses records by due time and key. The leader reads the log ahead, and the index keeps what is not
//! finished.

use klamm_base::Now;
use klamm_settings::QueueConfig;

use super::index::{Attempt, Index, Run, Scanned, backoff_ms};
use super::{AT_ONCE_MS, Acquired, Demand, PieceKind, SharePartition, push_joined};
use crate::share::ranges::StateRange;

/// Maximum number of stored ranges. A snapshot has all of them in one record, and a batch of the default size
/// holds 52,000.
pub(super) const RANGES_MAX: i64 = 50_000;

/// Where and how the leader continues to read ahead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ScanRequest {
    pub offset: i64,
    pub config: QueueConfig,
    pub reads_committed: bool,
    /// Number of records after which the leader reads no further batch.
    pub records_max: i64,
    /// Identifies the index that has asked.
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
    /// The name of the limit for operators, which is that of its setting if it has one.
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
    /// This count and the following ones are totals since the share partition was loaded.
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

    /// The limit that an index has reached. A small index may grow even without free memory, so that one
    /// group cannot stop all others.
    pub fn reached_limit(&self, has_memory: bool) -> Option<Limit> {
        let index = self.index.as_ref()?;
        let config = self.config.queue?;
        if self.free_ranges() <= 0 {
            Some(Limit::Ranges)
        } else if index.records() >= config.lookahead_records {
            Some(Limit::Lookahead)
        } else if !has_memory && index.records() >= self.config.locks_max {
            Some(Limit::Memory)
        } else {
            None
        }
    }

    /// The end of what was read ahead; `None` without an index.
    pub fn scanned_end(&self) -> Option<i64> {
        self.index.as_ref().map(|index| index.end())
    }

    /// What the leader should read next for the index; `None` without an index, or if it is full.
    pub fn scan_request(&self, has_memory: bool) -> Option<ScanRequest> {
        let index = self.index.as_ref()?;
        let config = self.config.queue?;
        let mut capacity = config.lookahead_records;
        if !has_memory {
            capacity = capacity.min(self.config.locks_max);
        }
        let records_max = capacity - index.records();
        if records_max <= 0 {
            return None;
        }
        // Finished records need not be read.
        let next = self.piece(index.end(), i64::MAX - 1);
        let offset = if matches!(next.kind, PieceKind::Finished) { next.last + 1 } else { index.end() };
        Some(ScanRequest {
            offset: offset.max(self.start),
            config,
            reads_committed: self.config.reads_committed,
            records_max,
            generation: self.generation,
        })
    }

    /// Adds what the log has from the offset of the request to `end`. Offsets that `records` lacks have no
    /// record for consumers.
    pub fn add_scanned(
        &mut self,
        request: &ScanRequest,
        records: &[Scanned],
        end: i64,
        invalid_headers: i64,
        now: Now,
    ) {
        // The index may have been replaced during the read.
        if request.generation != self.generation {
            return;
        }
        let from = request.offset.max(self.start);
        let mut offset = from;
        for scanned in records.iter().filter(|scanned| scanned.last >= from) {
            let first = scanned.first.max(offset);
            self.skip_scanned(offset, first - 1);
            self.add_records(Scanned { first, ..*scanned }, &request.config, now);
            offset = scanned.last + 1;
        }
        self.skip_scanned(offset, end - 1);
        if let Some(index) = &mut self.index {
            index.set_end(end.max(offset));
        }
        self.totals.invalid_headers += invalid_headers;
        self.advance_start();
    }

    /// When the next record may be acquired, in milliseconds since 1970; `None` if that needs another event.
    pub fn next_due_ms(&mut self) -> Option<i64> {
        if self.flights.offsets() >= self.config.locks_max {
            return None;
        }
        self.next_run().map(|run| run.due_ms())
    }

    /// Acquires the records that have been due for longest, and none that is not due (invariant 47). Returns
    /// ascending ranges.
    pub fn acquire_due(&mut self, demand: &Demand, now: Now) -> Vec<Acquired> {
        let free_locks = self.config.locks_max - self.flights.offsets();
        let mut records_max = demand.max_records.min(free_locks);
        let mut acquired = Vec::new();
        let mut taken = 0;
        while taken < records_max {
            let Some(run) = self.next_run().filter(|run| run.due_ms() <= now.wall_ms) else { break };
            let range = match self.available(run.first(), run.last()).next() {
                Some(range) if range.first == run.first() => range,
                _ => panic!("{run:?} of the index is not available"),
            };
            // A record that has failed often limits the whole response.
            if let Some(redelivery_max) = self.redelivery_max(range.count, demand.max_records) {
                records_max = records_max.min(redelivery_max);
            }
            if taken >= records_max {
                break;
            }
            let mut part_size = range.size().min(records_max - taken);
            if range.count == 0 {
                // Without free ranges, `next_run` has chosen the oldest record, which must be delivered.
                part_size = part_size.min(self.free_ranges().max(1));
            }
            let part = Acquired { last: range.first + part_size - 1, ..range };
            if let Some(index) = &mut self.index {
                index.take(run, part.last);
            }
            acquired.push(self.lock(part, demand, now.mono));
            taken += part_size;
        }
        acquired.sort_by_key(|range| range.first);
        let mut joined = Vec::new();
        for range in acquired {
            push_joined(&mut joined, range);
        }
        joined
    }

    /// Number of records that may be delivered for the first time: each can add a stored range.
    fn free_ranges(&self) -> i64 {
        RANGES_MAX - self.stored.len_when_split() - self.flights.acquired()
    }

    /// The run that is delivered next. Without free ranges, only two kinds of records are delivered: those
    /// that have a stored range already, and the oldest record, which lets the start move on.
    fn next_run(&mut self) -> Option<Run> {
        let has_free_ranges = self.free_ranges() > 0;
        let start = self.start;
        let index: &mut Index = self.index.as_mut()?;
        let new = if has_free_ranges { index.first_new() } else { index.new_run_at(start) };
        [new, index.first_retry()].into_iter().flatten().min()
    }

    /// Adds records that were read ahead to the index, each part according to its state.
    fn add_records(&mut self, mut records: Scanned, config: &QueueConfig, now: Now) {
        while records.first <= records.last {
            let piece = self.piece(records.first, records.last);
            let mut part = Scanned { last: piece.last, ..records };
            let Some(index) = &mut self.index else { return };
            match piece.kind {
                PieceKind::Finished => {}
                PieceKind::InFlight => index.add_in_flight(part, now.wall_ms),
                PieceKind::Available { count: 0 } => index.add(part, Attempt::First),
                PieceKind::Available { count } => {
                    let backoff_end_ms = match index.kept_backoff(part.first) {
                        Some((last, due_ms)) => {
                            part.last = part.last.min(last);
                            due_ms
                        }
                        // The end of a back-off is not stored, so it begins again at a new leader.
                        None => now.wall_ms.saturating_add(backoff_ms(config, count, part.first)),
                    };
                    part.due_ms = part.due_ms.max(backoff_end_ms);
                    index.add(part, Attempt::Retry);
                }
            }
            records.first = part.last + 1;
        }
    }

    /// Handles offsets at which the leader has found no record for consumers. They are archived if that adds
    /// no stored range. Otherwise the index keeps them until a neighbour is finished.
    fn skip_scanned(&mut self, mut first: i64, last: i64) {
        while first <= last {
            let piece = self.piece(first, last);
            let is_finished = |offset| self.stored.at(offset).is_some_and(StateRange::is_finished);
            let has_finished_neighbour =
                first == self.start || is_finished(first - 1) || is_finished(piece.last + 1);
            let Some(index) = &mut self.index else { return };
            match piece.kind {
                PieceKind::Finished => {}
                PieceKind::InFlight => {
                    let records = Scanned { first, last: piece.last, due_ms: AT_ONCE_MS, key: None };
                    index.add_in_flight(records, AT_ONCE_MS);
                }
                PieceKind::Available { count: 0 } if !has_finished_neighbour => {
                    index.add_skipped(first, piece.last)
                }
                PieceKind::Available { count } => {
                    // Offsets that were delivered have had records, which compaction has removed since.
                    if count > 0 {
                        self.totals.expired += piece.last - first + 1;
                    }
                    self.store(StateRange::archived(first, piece.last));
                }
            }
            first = piece.last + 1;
        }
    }
}
