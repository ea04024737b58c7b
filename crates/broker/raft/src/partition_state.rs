//! Voter set and kraft.version from the control records of the metadata log.
//! Kafka: `KRaftControlRecordStateMachine`.

use crate::records::KRaftVersionRecord;
use crate::{ControlRecord, VoterSet};

/// The values by the offsets of their records. A voter set is in force as soon as it is appended, committed or not
/// (KIP-853). Both values change rarely, so all of them are kept.
#[derive(Clone, Debug)]
pub struct PartitionState {
    static_voters: VoterSet,
    voters: Vec<(i64, VoterSet)>,
    kraft_versions: Vec<(i64, i16)>,
}

impl PartitionState {
    pub fn new(static_voters: VoterSet) -> PartitionState {
        PartitionState { static_voters, voters: Vec::new(), kraft_versions: Vec::new() }
    }

    /// Applies one control record. Other types than KRaftVersion and KRaftVoters have no effect.
    pub fn replay(&mut self, offset: i64, record: &ControlRecord) {
        match record {
            ControlRecord::KRaftVersion(KRaftVersionRecord { k_raft_version, .. }) => {
                self.kraft_versions.push((offset, *k_raft_version));
            }
            ControlRecord::KRaftVoters(voters) => {
                self.voters.push((offset, VoterSet::from_record(voters)));
            }
            ControlRecord::LeaderChange(_)
            | ControlRecord::SnapshotHeader(_)
            | ControlRecord::SnapshotFooter(_) => {}
        }
    }

    /// Removes the voter sets and versions of records at and above `end_offset`, after the log was truncated there.
    pub fn truncate(&mut self, end_offset: i64) {
        self.voters.retain(|(offset, _)| *offset < end_offset);
        self.kraft_versions.retain(|(offset, _)| *offset < end_offset);
    }

    /// Forgets everything but the static voters, before a snapshot is read that replaces the log.
    pub fn clear(&mut self) {
        self.voters.clear();
        self.kraft_versions.clear();
    }

    /// The voters of the log or snapshot, else those of `controller.quorum.voters`.
    pub fn voters(&self) -> &VoterSet {
        self.voters_before(i64::MAX)
    }

    /// The voters in force after the records below `end_offset`.
    pub fn voters_before(&self, end_offset: i64) -> &VoterSet {
        before(&self.voters, end_offset).unwrap_or(&self.static_voters)
    }

    /// The voters in force after the records below `offset`, followed by those of all later records.
    pub fn voters_since(&self, offset: i64) -> impl Iterator<Item = &VoterSet> {
        let later = self.voters.iter().filter(move |(at, _)| *at >= offset).map(|(_, voters)| voters);
        std::iter::once(self.voters_before(offset)).chain(later)
    }

    /// Offset of the record with the voter set; -1 in the bootstrap snapshot.
    pub fn voters_offset(&self) -> Option<i64> {
        self.voters.last().map(|&(offset, _)| offset)
    }

    pub fn kraft_version(&self) -> i16 {
        self.kraft_version_before(i64::MAX)
    }

    /// The level that the records below `end_offset` finalize.
    pub fn kraft_version_before(&self, end_offset: i64) -> i16 {
        before(&self.kraft_versions, end_offset).copied().unwrap_or(crate::KRAFT_VERSION_0)
    }
}

/// The last value whose record lies below `end_offset`.
fn before<T>(values: &[(i64, T)], end_offset: i64) -> Option<&T> {
    values.iter().rev().find(|(offset, _)| *offset < end_offset).map(|(_, value)| value)
}
