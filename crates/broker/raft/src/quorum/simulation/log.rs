//! The log and the snapshots of a controller on its simulated disk.

use std::collections::BTreeMap;
use std::rc::Rc;

use klamm_base::rng::{Rng, SeededRng};

use crate::raft_log::is_replaced;
use crate::{ControlRecord, OffsetAndEpoch, RaftLog};

/// A record is identified by the epoch and the number of its append.
pub type Record = (i32, u64);

/// Stands for all records of a log up to one more record.
pub fn digest(before: u64, record: Record) -> u64 {
    let mixed = (before ^ record.1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    (mixed ^ (mixed >> 32)).wrapping_add(record.0.unsigned_abs().into())
}

/// A snapshot's content.
#[derive(Debug)]
pub struct Snapshot {
    /// Digest of the records that the snapshot replaces.
    pub digest: u64,
    pub control: Vec<ControlRecord>,
}

/// The simulated log and snapshots of a controller. Snapshots are synced when they are written.
#[derive(Debug, Default)]
pub struct Log {
    /// Offset of the first record on the disk. Segments contain records before the log start.
    first: usize,
    start: usize,
    records: Vec<Record>,
    /// Digest of the records before `first`.
    digest_before: u64,
    /// End of the records that a crash leaves.
    durable: usize,
    snapshots: BTreeMap<OffsetAndEpoch, Rc<Snapshot>>,
}

impl Log {
    /// An empty log with its bootstrap snapshot.
    pub fn formatted(control: Vec<ControlRecord>) -> Log {
        let snapshot = Rc::new(Snapshot { digest: 0, control });
        Log { snapshots: BTreeMap::from([(OffsetAndEpoch::default(), snapshot)]), ..Log::default() }
    }

    pub fn end_offset(&self) -> usize {
        self.first + self.records.len()
    }

    pub fn first(&self) -> usize {
        self.first
    }

    /// The records from `offset` on.
    pub fn from(&self, offset: usize) -> &[Record] {
        &self.records[offset - self.first..]
    }

    /// Whether a crash leaves this record at the end of the first `end` ones, or a snapshot that covers it.
    pub fn has_synced(&self, end: usize, record: Record) -> bool {
        end <= self.first || (end <= self.durable && self.from(end - 1)[0] == record)
    }

    pub fn append(&mut self, record: Record) {
        self.records.push(record);
    }

    pub fn sync(&mut self) {
        self.durable = self.end_offset();
    }

    pub fn truncate(&mut self, end: usize) {
        let covered = self.newest_snapshot().map_or(0, |id| id.offset);
        assert!(end as i64 >= covered, "log truncated to {end}, the newest snapshot ends at {covered}");
        self.records.truncate(end - self.first);
        self.durable = self.durable.min(end);
    }

    pub fn snapshot(&self, id: OffsetAndEpoch) -> Option<Rc<Snapshot>> {
        self.snapshots.get(&id).cloned()
    }

    /// The bootstrap snapshot if it is there, and the newest one.
    pub fn snapshots_to_load(&self) -> Vec<(OffsetAndEpoch, Rc<Snapshot>)> {
        let newest = self.newest_snapshot();
        let is_loaded = |id: &OffsetAndEpoch| id.offset == 0 || Some(*id) == newest;
        let loaded = self.snapshots.iter().filter(|(id, _)| is_loaded(id));
        loaded.map(|(id, snapshot)| (*id, snapshot.clone())).collect()
    }

    /// Writes a snapshot of the records before `end`; `None` if there is one.
    pub fn write_snapshot(&mut self, end: usize, control: Vec<ControlRecord>) -> Option<()> {
        let records = &self.records[..end.checked_sub(self.first)?];
        let id = OffsetAndEpoch { offset: end as i64, epoch: records.last()?.0 };
        let digest = records.iter().fold(self.digest_before, |before, record| digest(before, *record));
        let is_new = !self.snapshots.contains_key(&id);
        is_new.then(|| self.add_snapshot(id, Rc::new(Snapshot { digest, control })))
    }

    pub fn add_snapshot(&mut self, id: OffsetAndEpoch, snapshot: Rc<Snapshot>) {
        self.snapshots.insert(id, snapshot);
    }

    /// Moves the log start to a snapshot that the seed chooses. Older snapshots are deleted, and so are some of the records
    /// before it.
    pub fn clean(&mut self, rng: &mut SeededRng) {
        let chosen = rng.below(self.snapshots.len().max(1) as u64) as usize;
        let Some(id) = self.snapshots.keys().nth(chosen).copied() else { return };
        self.snapshots = self.snapshots.split_off(&id);
        self.start = id.offset as usize;
        let deleted = rng.below((self.start - self.first) as u64 + 1) as usize;
        let deleted = self.records.drain(..deleted);
        self.first += deleted.len();
        self.digest_before = deleted.fold(self.digest_before, digest);
    }

    /// Begins the log again at the end of the newest snapshot.
    pub fn restart_at_snapshot(&mut self) {
        let Some((id, snapshot)) = self.snapshots.pop_last() else { return };
        let end = id.offset as usize;
        (self.first, self.start, self.durable) = (end, end, end);
        (self.records, self.digest_before) = (Vec::new(), snapshot.digest);
        self.snapshots = BTreeMap::from([(id, snapshot)]);
    }

    /// What a new process finds after a crash.
    pub fn recover(&mut self) {
        self.records.truncate(self.durable - self.first);
        self.start = self.first;
        if self.newest_snapshot().is_some_and(|newest| is_replaced(self.end(), newest)) {
            self.restart_at_snapshot();
        }
    }
}

impl RaftLog for Log {
    fn start(&self) -> i64 {
        self.start as i64
    }

    fn end(&self) -> OffsetAndEpoch {
        let of_snapshot = || self.newest_snapshot().map_or(0, |id| id.epoch);
        let epoch = self.records.last().map_or_else(of_snapshot, |record| record.0);
        OffsetAndEpoch { offset: self.end_offset() as i64, epoch }
    }

    fn end_of_epoch(&self, epoch: i32) -> OffsetAndEpoch {
        let records = self.from(self.start);
        let common = records.partition_point(|record| record.0 <= epoch);
        if common == records.len() {
            return self.end();
        }
        let last = common.checked_sub(1).map_or(epoch, |last| records[last].0);
        OffsetAndEpoch { offset: (self.start + common) as i64, epoch: last }
    }

    fn oldest_snapshot(&self) -> Option<OffsetAndEpoch> {
        self.snapshots.first_key_value().map(|(id, _)| *id)
    }

    fn newest_snapshot(&self) -> Option<OffsetAndEpoch> {
        self.snapshots.last_key_value().map(|(id, _)| *id)
    }
}
