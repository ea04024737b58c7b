//! Events that the caller reports to the quorum.

use crate::{ControlRecord, ElectionState, ReplicaKey};

/// A position in the log: `offset` is exclusive, `epoch` is that of the last record before it
/// (0 for an empty log).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct OffsetAndEpoch {
    pub offset: i64,
    pub epoch: i32,
}

impl OffsetAndEpoch {
    /// Whether a log with this end may lead a voter whose log has the `other` end.
    pub fn is_as_new_as(self, other: OffsetAndEpoch) -> bool {
        (self.epoch, self.offset) >= (other.epoch, other.offset)
    }
}

/// One event (Kafka: the `handle*` methods of `KafkaRaftClient`).
#[derive(Clone, Debug, PartialEq)]
pub enum Event {
    /// A control record was read from the latest snapshot (`offset` -1 for the bootstrap snapshot,
    /// otherwise the snapshot's last contained offset) or from the log. Comes before `Start`, or from a
    /// batch that was copied from the leader.
    Loaded { offset: i64, record: ControlRecord },
    /// Snapshot and log are loaded. `election` is the content of `quorum-state`, `None` without the file, and if the log
    /// has lost synced records; `log_end` is the end of the recovered log.
    Start { election: Option<ElectionState>, log_end: OffsetAndEpoch },
    /// A batch was appended to the log: written by this leader, or copied from the leader. `end_offset`
    /// is the new log end.
    Appended { end_offset: i64 },
    /// The log was truncated to `end_offset`.
    Truncated { end_offset: i64 },
    /// A snapshot of the leader has replaced the log, which starts again at `end_offset`. `control` are the snapshot's
    /// control records.
    Installed { end_offset: i64, control: Vec<ControlRecord> },
    /// A response of another node contains its epoch, and the leader if that node knows the leader.
    LeaderSeen { epoch: i32, leader_id: Option<i32> },
    /// A response of the leader contains the high watermark `offset`.
    CommittedByLeader { offset: i64 },
    /// Records below `end_offset` are synced.
    Durable { end_offset: i64 },
    /// Time has passed: due at [`Quorum::next_deadline`](crate::Quorum::next_deadline).
    Tick,
    /// A voter has answered [`ToControllers::AskForVotes`](crate::ToControllers::AskForVotes).
    Voted { voter_id: i32, epoch: i32, is_pre_vote: bool, is_granted: bool },
    /// The same, also if the response has an error. `epoch` is that of the voter. Follows the response's `LeaderSeen`.
    VoterAnswered { voter_id: i32, epoch: i32 },
    /// The leader has responded to a fetch of this follower.
    LeaderResponded,
    /// The leader of `epoch` itself has answered a request for a vote: it still leads.
    LeaderAnswered { epoch: i32, leader_id: i32 },
    /// No connection to this voter can be opened. Not reported for a connection that was only closed: the caller opens
    /// another one first.
    Unreachable { voter_id: i32 },
    /// Each known controller has been asked for the leader, and none has named one.
    NoLeaderFound,
    /// The leader stops. This voter is number `rank`, from 0 on, of the `successors` that should lead next.
    LeaderResigned { epoch: i32, leader_id: i32, rank: usize, successors: usize },
    /// A replica fetches from this leader, and has everything below `end_offset` on its disk.
    Fetched { replica: ReplicaKey, end_offset: i64 },
    /// The leader of `epoch` has accepted this voter's directory and versions.
    Reported { epoch: i32 },
    /// The node stops cleanly.
    Shutdown,
}
