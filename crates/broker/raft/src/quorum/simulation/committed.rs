//! The committed records, and the checks of logs, snapshots and voters against them.

use std::collections::BTreeMap;

use super::World;
use super::controller::Controller;
use super::log::{Record, digest};
use crate::{ControlRecord, RaftLog, VoterNode, VoterSet};

/// The records that any controller has committed. The first controller that commits a record decides what it is.
pub struct Committed {
    records: Vec<Record>,
    /// For each offset, the digest of the records before it.
    digests: Vec<u64>,
    /// `kraft.version` and voters by the offset of their record.
    voters: Vec<(i64, i16, VoterSet)>,
}

impl Committed {
    pub fn new(kraft_version: i16, voters: VoterSet) -> Committed {
        Committed { records: Vec::new(), digests: vec![0], voters: vec![(-1, kraft_version, voters)] }
    }

    pub fn len(&self) -> usize {
        self.records.len()
    }

    pub fn kraft_version(&self) -> i16 {
        self.before(i64::MAX).0
    }

    /// The voters after the records before `end`.
    pub fn voters_before(&self, end: i64) -> &VoterSet {
        self.before(end).1
    }

    fn before(&self, end: i64) -> (i16, &VoterSet) {
        let count = self.voters.partition_point(|(offset, ..)| *offset < end);
        let (_, kraft_version, voters) = &self.voters[count - 1];
        (*kraft_version, voters)
    }

    fn push(&mut self, record: Record, control: Option<&ControlRecord>) {
        let (offset, kraft_version) = (self.records.len() as i64, self.kraft_version());
        match control {
            Some(ControlRecord::KRaftVoters(voters)) => {
                self.voters.push((offset, kraft_version, VoterSet::from_record(voters)));
            }
            Some(ControlRecord::KRaftVersion(record)) => {
                let voters = self.voters_before(offset).clone();
                self.voters.push((offset, record.k_raft_version, voters));
            }
            _ => {}
        }
        self.digests.push(digest(self.digests[self.records.len()], record));
        self.records.push(record);
    }

    /// Compares the records before `end` that were not compared before, and adds new ones.
    fn check(&mut self, controller: &mut Controller, end: usize, control: &BTreeMap<u64, ControlRecord>) {
        let known = self.records.len().min(end);
        let from = controller.checked.min(known);
        let (log, id) = (&controller.log, controller.quorum.local().key.id);
        let own = &log.from(from)[..end - from];
        assert!(own[..known - from] == self.records[from..known], "{id} has other committed records");
        own[known - from..].iter().for_each(|record| self.push(*record, control.get(&record.1)));
        controller.checked = controller.checked.max(end);
    }
}

impl World {
    /// A controller takes the records before `end` for committed.
    pub fn check_committed(&mut self, id: i32, end: usize) {
        let controller = &mut self.controllers[id as usize - 1];
        self.committed.check(controller, end, &self.control);
        self.check_voters(id, end);
    }

    /// A majority of the voters has the records that a leader commits. A disk that is lost meanwhile had them.
    pub fn check_majority(&self, leader: i32, end: usize) {
        let controller = &self.controllers[leader as usize - 1];
        let (voters, last) = (controller.quorum.voters(), controller.log.from(end - 1)[0]);
        let has_records = |voter: &&VoterNode| {
            let controller = &self.controllers[voter.key.id as usize - 1];
            let is_lost = !voter.is_voter(&controller.key()) || self.lost == Some(voter.key.id);
            is_lost || controller.log.has_synced(end, last)
        };
        let count = voters.voters().filter(has_records).count();
        assert!(count > voters.len() / 2, "{count} of {} voters have the records before {end}", voters.len());
    }

    /// The newest snapshot of a controller stands for the committed records.
    pub fn check_snapshot(&self, id: i32) {
        let log = &self.controllers[id as usize - 1].log;
        let newest = log.newest_snapshot().expect("a snapshot was written");
        let snapshot = log.snapshot(newest).expect("the newest one");
        let expected = self.committed.digests.get(newest.offset as usize);
        assert_eq!(Some(&snapshot.digest), expected, "{id} has a snapshot of other records: {newest:?}");
        let epoch = self.committed.records[newest.offset as usize - 1].0;
        assert_eq!(newest.epoch, epoch, "{id} has a snapshot with another epoch");
    }

    /// A controller that knows the records before `end` has the voters and the version that they give.
    pub fn check_voters(&self, id: i32, end: usize) {
        if end == 0 {
            return;
        }
        let found = self.controllers[id as usize - 1].quorum.at_snapshot(end as i64);
        let expected = self.committed.before(end as i64);
        assert!(found == expected, "{id} has kraft.version and voters {found:?} at {end}, not {expected:?}");
    }
}
