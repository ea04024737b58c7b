//! Actions that the caller carries out for the quorum.

use crate::{ControlRecord, ElectionState, VoterChange};

/// One action. The actions of a step are carried out one after the other. When one fails, the others are dropped, and the
/// node stops.
#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    /// Write `quorum-state` in the layout of `version` (0 or 1) and sync it.
    PersistElection { election: ElectionState, version: i16 },
    /// Append one control batch with these records, stamped with `epoch`, then report
    /// [`Event::Appended`](crate::Event::Appended).
    AppendControl { epoch: i32, records: Vec<ControlRecord> },
    /// Records below `offset` are committed.
    HighWatermark { offset: i64 },
    /// The first record of `epoch` is committed: the controller of this node is the active one.
    BecomeLeader { epoch: i32 },
    /// The node no longer leads `epoch`: the controller of this node stops deciding.
    Resign { epoch: i32 },
    /// Send this to other controllers.
    Send(ToControllers),
}

/// What the quorum has to say to other controllers. Nothing depends on whether it arrives: the quorum repeats it.
#[derive(Clone, Debug, PartialEq)]
pub enum ToControllers {
    /// Ask these voters for their votes (Vote). The responses come back as [`Event::Voted`](crate::Event::Voted).
    AskForVotes { epoch: i32, is_pre_vote: bool, voters: Vec<i32> },
    /// Tell these voters that this node leads `epoch` (BeginQuorumEpoch).
    BeginEpoch { epoch: i32, voters: Vec<i32> },
    /// Tell these voters that this node no longer leads `epoch` (EndQuorumEpoch). The first should lead next.
    EndEpoch { epoch: i32, successors: Vec<i32> },
    /// Ask the leader of `epoch` for this change of the voters (AddRaftVoter, RemoveRaftVoter, UpdateRaftVoter).
    AskLeader { epoch: i32, change: VoterChange },
}
