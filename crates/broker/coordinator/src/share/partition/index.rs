//! The unfinished records of a share partition by due time and key, for groups with delays, back-off or
//! order.
//!
//! A record is in one of three places: in a [`Run`], where it waits for its time or a consumer; among the
//! `successors`, where it waits for an earlier record with its key; or in flight.
//!
//! The oldest unfinished record of a key is its *head*, and the later ones are its *successors*. Only a head
//! gets into a run, so no record is acquired while an earlier one with its key is unfinished (invariant 47).

use std::collections::{BTreeMap, BTreeSet};

use klamm_settings::QueueConfig;
use twox_hash::XxHash3_64;

/// The header with the time at which a record is due.
pub const DELIVER_AT: &[u8] = b"klamm.deliver.at";

/// Memory of each kind of entry, with the unused part of its chunk.
const RUN_BYTES: usize = 24;
const HEAD_BYTES: usize = 36;
const SUCCESSOR_BYTES: usize = 36;

/// A due time has 48 bits, which last until the year 10889.
const DUE_MAX: i64 = (1 << 48) - 1;
/// Maximum number of offsets in a run.
const RUN_MAX: i64 = u16::MAX as i64;

/// Consecutive offsets of the log, as the leader has read them ahead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Scanned {
    pub first: i64,
    pub last: i64,
    /// In milliseconds since 1970.
    pub due_ms: i64,
    /// [`key_hash`] of a single record, if the group has an order and the record has a key.
    pub key: Option<u64>,
}

/// The result of [`due_time`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DueTime {
    /// In milliseconds since 1970; `None` if the record has no delay.
    pub at_ms: Option<i64>,
    /// The header [`DELIVER_AT`] is not a number, and was ignored.
    pub has_invalid_header: bool,
}

/// Whether records were delivered before.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Attempt {
    First,
    Retry,
}

pub fn key_hash(key: &[u8]) -> u64 {
    XxHash3_64::oneshot(key)
}

/// When a record is due: at the time in its `header` or after the delay of the group, whichever is later, but
/// after the maximum delay at the latest.
pub fn due_time(config: &QueueConfig, timestamp: i64, header: Option<&[u8]>) -> DueTime {
    let scheduled = header.and_then(parse_decimal);
    let delayed = (config.delay_ms > 0).then(|| timestamp.saturating_add(config.delay_ms));
    let latest = timestamp.saturating_add(config.delay_max_ms);
    // `None` is less than any time.
    let at_ms = scheduled.max(delayed).map(|due| due.min(latest));
    DueTime { at_ms, has_invalid_header: header.is_some() && scheduled.is_none() }
}

/// Accepts only digits. A number that is too large becomes `i64::MAX`.
fn parse_decimal(text: &[u8]) -> Option<i64> {
    if text.is_empty() || !text.iter().all(u8::is_ascii_digit) {
        return None;
    }
    let mut number: i64 = 0;
    for digit in text {
        number = number.saturating_mul(10).saturating_add(i64::from(digit - b'0'));
    }
    Some(number)
}

/// The wait after this number of deliveries, which doubles with each one. Up to a fifth is added as jitter,
/// which differs from offset to offset.
pub(super) fn backoff_ms(config: &QueueConfig, deliveries: i16, offset: i64) -> i64 {
    let doublings = (deliveries - 1).clamp(0, 62);
    let wait = config.backoff_ms.saturating_mul(1 << doublings).min(config.backoff_max_ms);
    let seed = offset.wrapping_add(i64::from(deliveries) << 48);
    let jitter = key_hash(&seed.to_le_bytes()) % (wait.unsigned_abs() / 5 + 1);
    wait.saturating_add(jitter as i64).min(config.backoff_max_ms)
}

/// Consecutive offsets with one due time, in 16 bytes. Runs are ordered by that time, then by offset.
///
/// The numbers are split into small parts, so that the struct has no padding. The highest part of each number
/// comes first, so that the derived order is that of the numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Run {
    due_high: u32,
    due_low: u16,
    first: [u16; 4],
    size: u16,
}

impl Run {
    fn new(due_ms: i64, first: i64, size: i64) -> Run {
        let due = due_ms.clamp(0, DUE_MAX);
        let part = |shift: u32| (first >> shift) as u16;
        let due_high = (due >> 16) as u32;
        let due_low = due as u16;
        Run { due_high, due_low, first: [48, 32, 16, 0].map(part), size: size as u16 }
    }

    pub fn due_ms(&self) -> i64 {
        i64::from(self.due_high) << 16 | i64::from(self.due_low)
    }

    pub fn first(&self) -> i64 {
        self.first.iter().fold(0, |high, part| high << 16 | i64::from(*part))
    }

    pub fn last(&self) -> i64 {
        self.first() + i64::from(self.size) - 1
    }

    /// One run for both, if `next` continues this one with the same due time and the sum is not too large.
    fn joined_with(self, next: Run) -> Option<Run> {
        if self.due_ms() != next.due_ms() || self.last() + 1 != next.first() {
            return None;
        }
        Some(Run { size: self.size.checked_add(next.size)?, ..self })
    }
}

/// A record that waits for an earlier one with its key.
#[derive(Clone, Copy, Debug)]
struct Successor {
    due_ms: i64,
    attempt: Attempt,
}

/// The argument and the result of a call of [`Index::new_run_at`].
#[derive(Clone, Copy, Debug)]
struct Search {
    offset: i64,
    run: Option<Run>,
}

#[derive(Debug, Default)]
pub(super) struct Index {
    /// The log was read up to this offset.
    end: i64,
    /// Records that were never delivered.
    new: BTreeSet<Run>,
    /// Records that were released.
    retries: BTreeSet<Run>,
    /// Number of unfinished records.
    records: i64,
    /// The hash of each head's key, by the offset of the head.
    heads: BTreeMap<i64, u64>,
    /// The hashes of the keys that have a head.
    busy_keys: BTreeSet<u64>,
    /// The key of this map is the hash of the record's key, and then its offset.
    successors: BTreeMap<(u64, i64), Successor>,
    /// The hashes of the successors that are in flight, by offset. They were acquired before the index was
    /// built.
    successors_in_flight: BTreeMap<i64, u64>,
    /// The due times of the records that are in flight although they are not due, by offset. They were
    /// acquired with other settings, or before the clock was set back.
    not_due: BTreeMap<i64, u64>,
    /// Ranges of offsets without a record for consumers. The map leads from the last offset of a range to its
    /// first one. They are stored only together with a finished neighbour, so that they add no stored range.
    skipped: BTreeMap<i64, i64>,
    /// The back-offs of the index before this one. The map leads from the last offset of a run to its first
    /// offset and its due time.
    kept_backoffs: BTreeMap<i64, (i64, i64)>,
    /// A search reads all runs, so its result is kept until the run at its offset changes.
    last_search: Option<Search>,
}

impl Index {
    pub fn new(start: i64) -> Index {
        Index { end: start, ..Index::default() }
    }

    pub fn end(&self) -> i64 {
        self.end
    }

    /// Notes that the log was read up to `end`. The kept back-offs below it have been applied, and are
    /// removed.
    pub fn set_end(&mut self, end: i64) {
        self.end = end;
        while self.kept_backoffs.first_key_value().is_some_and(|(last, _)| *last < end) {
            self.kept_backoffs.pop_first();
        }
    }

    /// Lets the back-offs of an earlier index continue, when their records are read again.
    pub fn keep_backoffs_of(&mut self, earlier: &Index) {
        self.kept_backoffs.clone_from(&earlier.kept_backoffs);
        for run in earlier.retries.iter() {
            self.kept_backoffs.insert(run.last(), (run.first(), run.due_ms()));
        }
    }

    /// The last offset and the due time of the kept back-off that contains `offset`.
    pub fn kept_backoff(&self, offset: i64) -> Option<(i64, i64)> {
        let (last, (first, due_ms)) = self.kept_backoffs.range(offset..).next()?;
        (*first <= offset).then_some((*last, *due_ms))
    }

    /// Number of unfinished records, including those in flight.
    pub fn records(&self) -> i64 {
        self.records
    }

    pub fn bytes(&self) -> usize {
        let runs = self.new.len() + self.retries.len() + self.skipped.len() + self.kept_backoffs.len();
        RUN_BYTES * runs + HEAD_BYTES * self.heads.len() + SUCCESSOR_BYTES * self.successors.len()
    }

    /// The run that is due first among the records that were never delivered.
    pub fn first_new(&self) -> Option<Run> {
        self.new.first().copied()
    }

    /// The run that is due first among the records that were delivered before.
    pub fn first_retry(&self) -> Option<Run> {
        self.retries.first().copied()
    }

    /// The run that begins at `offset`, among the records that were never delivered.
    pub fn new_run_at(&mut self, offset: i64) -> Option<Run> {
        if let Some(search) = self.last_search
            && search.offset == offset
        {
            return search.run;
        }
        let run = self.new.iter().find(|run| run.first() == offset).copied();
        self.last_search = Some(Search { offset, run });
        run
    }

    pub fn runs(&self) -> impl Iterator<Item = &Run> {
        self.new.iter().chain(self.retries.iter())
    }

    /// Takes the offsets of a run up to `last`, because they are acquired. The rest of the run stays.
    pub fn take(&mut self, run: Run, last: i64) {
        let was_new = self.new.remove(&run);
        let was_retry = !was_new && self.retries.remove(&run);
        if let Some(search) = &mut self.last_search
            && search.offset == run.first()
        {
            search.run = None;
        }
        let attempt = if was_retry { Attempt::Retry } else { Attempt::First };
        self.insert(last + 1, run.last(), attempt, run.due_ms());
    }

    /// Adds records that were read ahead and are available.
    pub fn add(&mut self, records: Scanned, attempt: Attempt) {
        self.records += records.last - records.first + 1;
        if let Some(key) = records.key
            && !self.claim(key, records.first)
        {
            self.successors.insert((key, records.first), Successor { due_ms: records.due_ms, attempt });
        } else {
            self.insert(records.first, records.last, attempt, records.due_ms);
        }
    }

    /// Adds records that were read ahead and are in flight.
    pub fn add_in_flight(&mut self, records: Scanned, now_ms: i64) {
        if records.due_ms > now_ms {
            for offset in records.first..=records.last {
                self.not_due.insert(offset, records.due_ms.unsigned_abs());
            }
        }
        self.records += records.last - records.first + 1;
        if let Some(key) = records.key
            && !self.claim(key, records.first)
        {
            let successor = Successor { due_ms: records.due_ms, attempt: Attempt::Retry };
            self.successors.insert((key, records.first), successor);
            self.successors_in_flight.insert(records.first, key);
        }
    }

    /// Makes records in flight available again from `due_ms` on. Those that the leader has not read ahead yet
    /// are added when it reads them.
    pub fn put_back(&mut self, mut first: i64, last: i64, attempt: Attempt, due_ms: i64) {
        // A record that was acquired before it was due also waits for its own time.
        for (offset, record_due_ms) in take_range(&mut self.not_due, first, last) {
            self.put_back(first, offset - 1, attempt, due_ms);
            self.put_back(offset, offset, attempt, due_ms.max(record_due_ms.cast_signed()));
            first = offset + 1;
        }
        let last = last.min(self.end - 1);
        // A successor gets into no run, because it must wait for the head of its key.
        for (offset, key) in take_range(&mut self.successors_in_flight, first, last) {
            if let Some(successor) = self.successors.get_mut(&(key, offset)) {
                successor.due_ms = successor.due_ms.max(due_ms);
            }
            self.insert(first, offset - 1, attempt, due_ms);
            first = offset + 1;
        }
        self.insert(first, last, attempt, due_ms);
    }

    /// Removes records in flight that are finished. The next record of each of their keys may then be
    /// delivered.
    pub fn finish(&mut self, first: i64, last: i64) {
        let last_scanned = last.min(self.end - 1);
        self.records -= (last_scanned - first + 1).max(0);
        take_range(&mut self.not_due, first, last);
        for (offset, key) in take_range(&mut self.successors_in_flight, first, last) {
            self.successors.remove(&(key, offset));
        }
        for (_, key) in take_range(&mut self.heads, first, last) {
            self.promote_successor(key);
        }
    }

    /// Makes the oldest successor of a key its head, or frees the key if it has no successor.
    fn promote_successor(&mut self, key: u64) {
        let oldest = self.successors.range((key, 0)..=(key, i64::MAX)).next();
        let Some((&(_, offset), &successor)) = oldest else {
            self.busy_keys.remove(&key);
            return;
        };
        self.successors.remove(&(key, offset));
        self.heads.insert(offset, key);
        let is_in_flight = self.successors_in_flight.remove(&offset).is_some();
        if !is_in_flight {
            self.insert(offset, offset, successor.attempt, successor.due_ms);
        }
    }

    /// Notes offsets that have no record for consumers.
    pub fn add_skipped(&mut self, first: i64, last: i64) {
        let (first, last) = self.join_skipped(first, last);
        self.skipped.insert(last, first);
    }

    /// Extends a range by the skipped offsets next to it, and forgets these. Returns its new first and last
    /// offset.
    pub fn join_skipped(&mut self, first: i64, last: i64) -> (i64, i64) {
        let first = self.skipped.remove(&(first - 1)).unwrap_or(first);
        let last = match self.skipped.range(last + 1..).next() {
            Some((&next_last, &next_first)) if next_first == last + 1 => next_last,
            _ => last,
        };
        self.skipped.remove(&last);
        (first, last)
    }

    /// Number of skipped offsets below `end`.
    pub fn skipped_below(&self, end: i64) -> i64 {
        self.skipped.iter().map(|(last, first)| (end.min(last + 1) - first).max(0)).sum()
    }

    /// Makes a record the head of its key. Returns false if the key has a head already.
    fn claim(&mut self, key: u64, offset: i64) -> bool {
        let is_free = self.busy_keys.insert(key);
        if is_free {
            self.heads.insert(offset, key);
        }
        is_free
    }

    /// Adds the offsets from `first` to `last` as runs. Does nothing if `first` is greater than `last`.
    fn insert(&mut self, mut first: i64, last: i64, attempt: Attempt, due_ms: i64) {
        if self.last_search.is_some_and(|search| (first..=last).contains(&search.offset)) {
            self.last_search = None;
        }
        let runs = match attempt {
            Attempt::First => &mut self.new,
            Attempt::Retry => &mut self.retries,
        };
        while first <= last {
            let mut run = Run::new(due_ms, first, (last - first + 1).min(RUN_MAX));
            first = run.last() + 1;
            // Records with keys arrive one by one, and would otherwise need a run each.
            if let Some(joined) = runs.last().and_then(|previous| previous.joined_with(run)) {
                runs.pop_last();
                if self.last_search.is_some_and(|search| search.offset == joined.first()) {
                    self.last_search = None;
                }
                run = joined;
            }
            runs.insert(run);
        }
    }
}

/// Removes and returns the entries from `first` to `last`.
fn take_range(map: &mut BTreeMap<i64, u64>, first: i64, last: i64) -> Vec<(i64, u64)> {
    let within = map.range(first..).take_while(|(offset, _)| **offset <= last);
    let taken: Vec<(i64, u64)> = within.map(|(offset, key)| (*offset, *key)).collect();
    for (offset, _) in &taken {
        map.remove(offset);
    }
    taken
}
