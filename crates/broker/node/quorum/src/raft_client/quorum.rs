//! State of the quorum for DescribeQuorum and metrics.

use klamm_raft::{Observer, OffsetAndEpoch, RaftLog, ReplicaKey, VoterNode};

use super::RaftClient;

/// The quorum at one moment, as this node sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuorumView {
    /// -1 while it is unknown.
    pub leader_id: i32,
    /// Whether this node is the leader.
    pub is_leader: bool,
    pub epoch: i32,
    /// Whether this controller may have lost its disk, and has not caught up yet.
    pub has_amnesia: bool,
    /// `None` while it is unknown: on the leader until a record of the epoch is on the disk.
    pub high_watermark: Option<i64>,
    pub log_end: OffsetAndEpoch,
    pub voters: Vec<VoterNode>,
    /// Progress of the other voters that copy the log from this leader.
    pub followers: Vec<(ReplicaKey, Observer)>,
    /// The same for the replicas that are no voters.
    pub observers: Vec<(ReplicaKey, Observer)>,
}

impl RaftClient {
    pub fn quorum(&self) -> QuorumView {
        let state = self.state.lock();
        let quorum = &state.quorum;
        let (followers, observers) =
            state.observers.iter().partition(|(replica, _)| quorum.voters().is_voter(replica));
        QuorumView {
            leader_id: quorum.leader_id().unwrap_or(-1),
            is_leader: quorum.is_leader(),
            epoch: quorum.epoch(),
            has_amnesia: quorum.has_amnesia(),
            high_watermark: quorum.high_watermark(),
            log_end: state.end(),
            voters: quorum.voters().voters().cloned().collect(),
            followers,
            observers,
        }
    }
}
