//! What a change of the voter set is, and why the leader refuses one.

use std::fmt;

use klamm_base::ErrorCode;

use crate::{KRAFT_VERSION_0, ReplicaKey, VoterNode};

/// A change of the voter set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum VoterChange {
    Add(VoterNode),
    Remove(ReplicaKey),
    /// Listeners or supported versions of a voter have changed.
    Update(VoterNode),
}

/// Why the leader refuses a change of the voters, or a higher kraft.version.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum VoterChangeFault {
    NotLeader,
    /// No record of the leader's epoch is committed yet: an earlier leader may have changed the voters.
    NewLeader,
    /// The voters of this kraft.version are those of the configuration.
    StaticVoters {
        is_removal: bool,
    },
    /// The last change is not committed yet.
    Pending {
        offset: i64,
        high_watermark: i64,
    },
    Duplicate {
        voter: ReplicaKey,
        voters: Vec<ReplicaKey>,
    },
    NotFound {
        voter: ReplicaKey,
        voters: Vec<ReplicaKey>,
    },
    /// After a removal, the majority would need one of these voters, which have not caught up with this leader.
    NoMajorityLeft {
        behind: Vec<i32>,
    },
    /// The voter does not support the finalized kraft.version.
    UnsupportedVersion {
        voter: ReplicaKey,
        supported: (i16, i16),
        version: i16,
    },
    /// Not all voters have reported that they support the new kraft.version.
    VersionOfVoters {
        version: i16,
    },
}

impl VoterChangeFault {
    pub fn error(&self) -> ErrorCode {
        match self {
            VoterChangeFault::NotLeader => ErrorCode::NotLeaderOrFollower,
            VoterChangeFault::NewLeader
            | VoterChangeFault::Pending { .. }
            | VoterChangeFault::NoMajorityLeft { .. } => ErrorCode::RequestTimedOut,
            VoterChangeFault::StaticVoters { .. } => ErrorCode::UnsupportedVersion,
            VoterChangeFault::Duplicate { .. } => ErrorCode::DuplicateVoter,
            VoterChangeFault::NotFound { .. } => ErrorCode::VoterNotFound,
            VoterChangeFault::UnsupportedVersion { .. } => ErrorCode::InvalidRequest,
            VoterChangeFault::VersionOfVoters { .. } => ErrorCode::InvalidUpdateVersion,
        }
    }
}

/// Kafka's messages, except for the order of the voters and for [`VoterChangeFault::NoMajorityLeft`].
impl fmt::Display for VoterChangeFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list =
            |voters: &[ReplicaKey]| voters.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        match self {
            VoterChangeFault::NotLeader => f.write_str("This node is not the leader of the quorum"),
            VoterChangeFault::NewLeader => f.write_str(
                "Request timed out waiting for leader to establish HWM and fence previous voter changes",
            ),
            VoterChangeFault::StaticVoters { is_removal } => {
                let verb = if *is_removal { "removing" } else { "adding" };
                write!(
                    f,
                    "Cluster doesn't support {verb} voter because the kraft.version feature is {KRAFT_VERSION_0}"
                )
            }
            VoterChangeFault::Pending { offset, high_watermark } => write!(
                f,
                "Request timed out waiting for voters to commit the latest voter change at Optional[{offset}] with HWM \
                 {high_watermark}"
            ),
            VoterChangeFault::Duplicate { voter, voters } => {
                write!(f, "The voter id for {voter} is already part of the set of voters [{}].", list(voters))
            }
            VoterChangeFault::NotFound { voter, voters } => {
                write!(f, "Cannot remove voter {voter} from the set of voters [{}]", list(voters))
            }
            VoterChangeFault::NoMajorityLeft { behind } => {
                let ids: Vec<String> = behind.iter().map(ToString::to_string).collect();
                write!(
                    f,
                    "The voter is not removed, because the others would have no majority until the voters [{}] have \
                     caught up with the leader. Start them, and try again",
                    ids.join(", ")
                )
            }
            VoterChangeFault::UnsupportedVersion { voter, supported: (min, max), version } => write!(
                f,
                "Aborted add voter operation for {voter} since the kraft.version range (min: {min}, max: {max} doesn't \
                 support the finalized version {version}"
            ),
            VoterChangeFault::VersionOfVoters { version } => write!(
                f,
                "Invalid upgrade of kraft.version to {version} because not all of the voters support it"
            ),
        }
    }
}

impl std::error::Error for VoterChangeFault {}
