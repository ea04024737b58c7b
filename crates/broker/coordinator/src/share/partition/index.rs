//! The unfinished records of a share partition by due time and key, for groups with delays, back-off or order.
//!
//! A record is in one of three places: in a [`Run`], where it waits for its time or a consumer; among the `successors`,
//! where it waits for an earlier record with its key; or in flight.

use klamm_base::{SortedMap, SortedSet};
use klamm_config::QueueConfig;
use twox_hash::XxHash3_64;

/// The header with the time at which a record is due.
pub const DELIVER_AT: &[u8] = b"klamm.deliver.at";

/// Memory of each kind of entry, with the unused part of its chunk.
const RUN_BYTES: usize = 24;
const HEAD_BYTES: usize = 36;
const SUCCESSOR_BYTES: usize = 36;

/// A due time has 48 bits, which last until the year 10889.
const DUE_MAX: i64 = (1 << 48) - 1;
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

pub fn key_hash(key: &[u8]) -> u64 {
    XxHash3_64::oneshot(key)
}

/// When a record is due; `None` if it has no delay. The second value is false if the header is invalid, and ignored.
pub fn due_ms(config: &QueueConfig, timestamp: i64, header: Option<&[u8]>) -> (Option<i64>, bool) {
    let is_number = |text: &&[u8]| !text.is_empty() && text.iter().all(u8::is_ascii_digit);
    let add_digit = |number: i64, digit: &u8| number.saturating_mul(10).saturating_add((digit - b'0').into());
    let scheduled = header.filter(is_number).map(|text| text.iter().fold(0, add_digit));
    let delayed = (config.delay_ms > 0).then(|| timestamp.saturating_add(config.delay_ms));
    let due = scheduled.max(delayed).map(|due| due.min(timestamp.saturating_add(config.delay_max_ms)));
    (due, header.is_none() || scheduled.is_some())
}

/// The wait after this number of deliveries. Up to a fifth is added, which differs from offset to offset.
pub(super) fn backoff_ms(config: &QueueConfig, deliveries: i16, offset: i64) -> i64 {
    let wait =
        config.backoff_ms.saturating_mul(1 << (deliveries - 1).clamp(0, 62)).min(config.backoff_max_ms);
    let random = key_hash(&offset.wrapping_add(i64::from(deliveries) << 48).to_le_bytes());
    let jitter = random % (wait.unsigned_abs() / 5 + 1);
    wait.saturating_add(jitter as i64).min(config.backoff_max_ms)
}

/// Consecutive offsets with one due time, in 16 bytes. Runs are ordered by that time, then by offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Run {
    due_high: u32,
    due_low: u16,
    /// The highest bits come first.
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
}

#[derive(Debug, Default)]
pub(super) struct Index {
    /// The log was read up to this offset.
    end: i64,
    /// Records that were never delivered.
    new: SortedSet<Run>,
    /// Records that were released.
    retries: SortedSet<Run>,
    /// Number of unfinished records.
    records: i64,
    /// The oldest unfinished record of each key: hashes by offset, and the same hashes alone.
    heads: SortedMap<i64, u64>,
    busy_keys: SortedSet<u64>,
    /// By hash and offset: the due time, and whether the record was delivered before.
    successors: SortedMap<(u64, i64), (i64, bool)>,
    /// Hashes of the successors that are in flight, by offset. They were acquired before the index was built.
    early: SortedMap<i64, u64>,
    /// Due times of the records in flight that are not due, by offset. They were acquired with other settings or another clock.
    not_due: SortedMap<i64, u64>,
    /// Offsets without a record for consumers, as first offset by last offset. They are stored only together with a
    /// finished neighbour, so that they add no range.
    skipped: SortedMap<i64, i64>,
    /// Ends of the back-offs in the index before this one: first offset and due time, by last offset.
    kept_backoffs: SortedMap<i64, (i64, i64)>,
    /// The argument and the result of the last [`Index::search_new`], which reads all runs.
    pub found: Option<(i64, Option<Run>)>,
}

impl Index {
    pub fn new(start: i64) -> Index {
        Index { end: start, ..Index::default() }
    }

    pub fn end(&self) -> i64 {
        self.end
    }

    pub fn set_end(&mut self, end: i64) {
        self.end = end;
        while self.kept_backoffs.first_key_value().is_some_and(|(last, _)| *last < end) {
            self.kept_backoffs.pop_first();
        }
    }

    /// Lets the back-offs of an earlier index continue, when their records are read again.
    pub fn keep_backoffs_of(&mut self, earlier: &Index) {
        self.kept_backoffs.clone_from(&earlier.kept_backoffs);
        self.kept_backoffs
            .extend(earlier.retries.iter().map(|run| (run.last(), (run.first(), run.due_ms()))));
    }

    /// The last offset and the due time of the kept back-off that contains `offset`.
    pub fn kept_backoff(&self, offset: i64) -> Option<(i64, i64)> {
        let (last, (first, due_ms)) = self.kept_backoffs.range(offset..).next()?;
        (*first <= offset).then_some((*last, *due_ms))
    }

    /// Number of unfinished records, also those in flight.
    pub fn records(&self) -> i64 {
        self.records
    }

    pub fn bytes(&self) -> usize {
        let runs = self.new.len() + self.retries.len() + self.skipped.len() + self.kept_backoffs.len();
        RUN_BYTES * runs + HEAD_BYTES * self.heads.len() + SUCCESSOR_BYTES * self.successors.len()
    }

    /// The run that is due first, of those that were delivered before and optionally of the others.
    pub fn first_run(&self, with_new: bool) -> Option<Run> {
        self.new.first().filter(|_| with_new).into_iter().chain(self.retries.first()).min().copied()
    }

    /// The run of records that were never delivered that begins at `offset`.
    pub fn search_new(&self, offset: i64) -> Option<Run> {
        self.new.iter().find(|run| run.first() == offset).copied()
    }

    pub fn runs(&self) -> impl Iterator<Item = &Run> {
        self.new.iter().chain(self.retries.iter())
    }

    /// Takes the offsets of a run up to `last`.
    pub fn take(&mut self, run: Run, last: i64) {
        let is_retry = !self.new.remove(&run) && self.retries.remove(&run);
        if self.found.is_some_and(|(offset, _)| offset == run.first()) {
            self.found = Some((run.first(), None));
        }
        self.insert(last + 1, run.last(), is_retry, run.due_ms());
    }

    /// Adds records that were read ahead and are available.
    pub fn add(&mut self, records: Scanned, is_retry: bool) {
        self.records += records.last - records.first + 1;
        match records.key.filter(|key| !self.claim(*key, records.first)) {
            Some(key) => _ = self.successors.insert((key, records.first), (records.due_ms, is_retry)),
            None => self.insert(records.first, records.last, is_retry, records.due_ms),
        }
    }

    /// Adds records that were read ahead and are in flight.
    pub fn add_in_flight(&mut self, records: Scanned, now_ms: i64) {
        if records.due_ms > now_ms {
            self.not_due
                .extend((records.first..=records.last).map(|offset| (offset, records.due_ms.unsigned_abs())));
        }
        self.records += records.last - records.first + 1;
        if let Some(key) = records.key.filter(|key| !self.claim(*key, records.first)) {
            self.successors.insert((key, records.first), (records.due_ms, true));
            self.early.insert(records.first, key);
        }
    }

    /// Records in flight are available again. Those that are not read yet are added then.
    pub fn put_back(&mut self, mut first: i64, last: i64, is_retry: bool, due_ms: i64) {
        for (offset, own_ms) in take_range(&mut self.not_due, first, last) {
            self.put_back(first, offset - 1, is_retry, due_ms);
            self.put_back(offset, offset, is_retry, due_ms.max(own_ms.cast_signed()));
            first = offset + 1;
        }
        let last = last.min(self.end - 1);
        for (offset, key) in take_range(&mut self.early, first, last) {
            self.successors.entry((key, offset)).and_modify(|(due, _)| *due = due_ms.max(*due));
            self.insert(first, offset - 1, is_retry, due_ms);
            first = offset + 1;
        }
        self.insert(first, last, is_retry, due_ms);
    }

    /// Records in flight are finished: the next record of each key may be delivered.
    pub fn finish(&mut self, first: i64, last: i64) {
        self.records -= (last.min(self.end - 1) - first + 1).max(0);
        take_range(&mut self.not_due, first, last);
        for (offset, key) in take_range(&mut self.early, first, last) {
            self.successors.remove(&(key, offset));
        }
        for (_, key) in take_range(&mut self.heads, first, last) {
            let next = self.successors.range((key, 0)..=(key, i64::MAX)).next().map(|(at, due)| (at.1, *due));
            let Some((offset, (due_ms, is_retry))) = next else {
                self.busy_keys.remove(&key);
                continue;
            };
            self.successors.remove(&(key, offset));
            self.heads.insert(offset, key);
            if self.early.remove(&offset).is_none() {
                self.insert(offset, offset, is_retry, due_ms);
            }
        }
    }

    pub fn add_skipped(&mut self, first: i64, last: i64) {
        let (first, last) = self.join_skipped(first, last);
        self.skipped.insert(last, first);
    }

    /// Extends a range by the skipped offsets next to it, and forgets these.
    pub fn join_skipped(&mut self, first: i64, last: i64) -> (i64, i64) {
        let first = self.skipped.remove(&(first - 1)).unwrap_or(first);
        let next = self.skipped.range(last + 1..).next().filter(|(_, first)| **first == last + 1);
        let last = next.map_or(last, |(last, _)| *last);
        self.skipped.remove(&last);
        (first, last)
    }

    /// Number of skipped offsets below `end`.
    pub fn skipped_below(&self, end: i64) -> i64 {
        self.skipped.iter().map(|(last, first)| (end.min(last + 1) - first).max(0)).sum()
    }

    /// Makes a record the head of its key; false if the key has one.
    fn claim(&mut self, key: u64, offset: i64) -> bool {
        let is_free = self.busy_keys.insert(key);
        if is_free {
            self.heads.insert(offset, key);
        }
        is_free
    }

    fn insert(&mut self, mut first: i64, last: i64, is_retry: bool, due_ms: i64) {
        self.found.take_if(|(offset, _)| (first..=last).contains(offset));
        let runs = if is_retry { &mut self.retries } else { &mut self.new };
        while first <= last {
            let mut run = Run::new(due_ms, first, (last - first + 1).min(RUN_MAX));
            first = run.last() + 1;
            // Records with keys arrive one by one.
            let before =
                runs.last().copied().filter(|it| it.due_ms() == run.due_ms() && it.last() + 1 == run.first());
            if let Some((before, size)) = before.and_then(|it| Some((it, it.size.checked_add(run.size)?))) {
                runs.pop_last();
                self.found.take_if(|(offset, _)| *offset == before.first());
                run = Run { size, ..before };
            }
            runs.insert(run);
        }
    }
}

/// Removes and returns the entries from `first` to `last`.
fn take_range(map: &mut SortedMap<i64, u64>, first: i64, last: i64) -> Vec<(i64, u64)> {
    let within = map.range(first..).take_while(|(offset, _)| **offset <= last);
    let taken: Vec<(i64, u64)> = within.map(|(offset, key)| (*offset, *key)).collect();
    taken.iter().for_each(|(offset, _)| _ = map.remove(offset));
    taken
}
