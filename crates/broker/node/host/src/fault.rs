//! Reasons why a node cannot start or must stop.

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

use klamm_base::{ErrorCode, TopicPartition};
use klamm_log::{DiskFault, LogFault, SnapshotId};
use klamm_metadata::batch::MetadataBatchFault;
use klamm_metadata::controller::ActivationFault;
use klamm_metadata::snapshot::SnapshotFault;
use klamm_metadata::{NotApplied, ReplayFault};
use klamm_raft::QuorumFault;
use klamm_records::BatchFault;

use crate::peers::Peer;

/// Why a node cannot start. After an error of `Node::open`, no directory is locked.
#[derive(Debug)]
pub enum StartFault {
    /// Another process has the directory's `.lock`.
    Locked { dir: PathBuf },
    /// No `meta.properties`: the directory was never formatted.
    Unformatted { dir: PathBuf },
    /// A directory or a file in it cannot be read, or is malformed.
    Unreadable { dir: PathBuf, fault: LogFault },
    /// Two log directories belong to different clusters.
    WrongClusterId { dir: PathBuf, expected: String, found: String },
    /// The directory was formatted for another node.
    WrongNodeId { dir: PathBuf, configured: i32, found: i32 },
    /// The metadata in this directory cannot be used.
    Metadata { dir: PathBuf, fault: LoadFault },
    /// The metadata has failed after it was loaded, before the broker ran.
    Stopped { dir: PathBuf, fault: Arc<LoadFault> },
    /// Two directories have the same id, as after copying one.
    DuplicateDirectoryId { dirs: [PathBuf; 2], id: klamm_base::Uuid },
    /// `meta.properties` does not identify the node and the cluster.
    Unidentified { dir: PathBuf, fault: LogFault },
    /// The settings name a directory twice.
    NamedTwice { dir: PathBuf },
    /// A metadata log is in another directory than `metadata.log.dir`.
    MetadataElsewhere { dir: PathBuf },
    /// Two directories contain the same partition. The operator must remove one of them.
    PartitionTwice { partition: TopicPartition, dirs: [PathBuf; 2] },
    /// The broker has replicas of topics with tiered storage.
    Tiered(NotApplied),
    /// The broker has not registered within `initial.broker.registration.timeout.ms`.
    NotRegistered { timeout_ms: i32, why: RegistrationFault },
}

/// Why a broker is not registered yet, or has lost the active controller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RegistrationFault {
    /// None of these controllers has responded.
    NoResponse { controllers: Vec<Peer> },
    /// Error of the controller in the response to BrokerRegistration or to Fetch.
    Refused { error: ErrorCode },
}

impl RegistrationFault {
    /// What to do about it.
    pub fn advice(&self) -> &'static str {
        match self {
            RegistrationFault::NoResponse { .. } => {
                "if most controllers have lost their disks, see `klamm quorum recover --help`; otherwise start the controller, or correct its address"
            }
            RegistrationFault::Refused { error } => match error {
                ErrorCode::InconsistentClusterId => {
                    "set log.dirs to empty directories, and format them with the cluster.id in meta.properties of the controller. But if the controllers have lost their disks, this node's files may be the only metadata: format the controllers with its cluster.id, and see `klamm quorum recover --help`"
                }
                ErrorCode::DuplicateBrokerRegistration => "stop the other broker, or change node.id",
                ErrorCode::InvalidRegistration => {
                    "log.dirs contains a copy: set it to an empty directory, and format that one"
                }
                ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId => {
                    "correct the setting: the port of a controller is that of its listener in controller.listener.names"
                }
                ErrorCode::UnknownLeaderEpoch => {
                    "restore metadata.log.dir of the controller, or stop all nodes and run `klamm quorum recover`"
                }
                ErrorCode::ClusterAuthorizationFailed => NODE_REMEDY,
                ErrorCode::UnsupportedVersion => "see kafka-features describe",
                _ => "see the log of the controller",
            },
        }
    }
}

/// What to do when a node is denied.
pub const NODE_REMEDY: &str = "add the node's principal to super.users on all nodes, or allow it ClusterAction and \
                               Create on the cluster and Describe on all topics with kafka-acls";

/// The settings with the addresses of controllers.
const CONTROLLERS: &str = "controller.quorum.voters, controller.quorum.bootstrap.servers";

/// Why a running node must stop, without clean-shutdown markers.
#[derive(Clone, Debug, thiserror::Error)]
pub enum NodeFault {
    /// The directory of the metadata log has failed.
    #[error("the metadata log has failed: {0}")]
    MetadataLog(LogFault),
    /// The metadata cannot be applied, or its log cannot be continued.
    #[error("the metadata has failed: {0}")]
    Metadata(Arc<LoadFault>),
    /// Every log directory has failed.
    #[error("all log directories have failed; the last error was: {0}")]
    AllDirectories(LogFault),
}

impl NodeFault {
    /// What to do before the next start.
    pub fn remedy(&self) -> &'static str {
        match self {
            NodeFault::MetadataLog(fault) | NodeFault::AllDirectories(fault) => fault.remedy(),
            NodeFault::Metadata(fault) => fault.remedy().unwrap_or("repair the disk of metadata.log.dir"),
        }
    }
}

/// Why the metadata cannot be loaded or updated.
#[derive(Debug, thiserror::Error)]
pub enum LoadFault {
    #[error("{0}")]
    Log(LogFault),
    /// The disk of the log has failed.
    #[error("the disk of the metadata log has failed")]
    Offline,
    #[error("metadata snapshot {}: {fault}", .id.file_name())]
    Snapshot { id: SnapshotId, fault: SnapshotFault },
    /// The file `bootstrap.checkpoint` of an older release is malformed.
    #[error("bootstrap.checkpoint: {0}")]
    BootstrapCheckpoint(SnapshotFault),
    /// The log of the only voter is empty, but its node has partitions.
    #[error("the log is missing or empty, although this node has partitions")]
    Missing,
    /// `bootstrap.checkpoint` contains no metadata.version that this release supports.
    #[error("bootstrap.checkpoint contains no metadata.version that this release supports")]
    NoMetadataVersion,
    /// The log does not start at 0, and no snapshot contains the records before its start.
    #[error(
        "the metadata log begins at offset {log_start}, and there is no snapshot of the records before it"
    )]
    NoSnapshot { log_start: i64 },
    #[error("metadata log: {0}")]
    Batch(MetadataBatchFault),
    #[error("metadata log at offset {base_offset}: {fault}")]
    Replay { base_offset: i64, fault: ReplayFault },
    #[error("{0}")]
    Quorum(QuorumFault),
    #[error("{0}")]
    Activation(ActivationFault),
    /// The active controller lacks records that this node knows to be committed.
    #[error("the controller has lost committed records: {0}")]
    CommittedRecordsLost(Divergence),
    /// This controller is the only voter by its own log, but another one leads a quorum of the same cluster.
    #[error(
        "this controller is the only voter of its quorum, but controller {leader_id} leads another quorum \
         of the same cluster"
    )]
    SecondQuorum { leader_id: i32 },
    /// A copy of the log ends before the records that its node knew to be committed.
    #[error("the log ends at offset {end_offset}, but records up to {committed_end} were committed")]
    Short { end_offset: i64, committed_end: i64 },
}

impl LoadFault {
    /// What to do, unless that depends on how the node was started.
    pub fn remedy(&self) -> Option<&'static str> {
        match self {
            LoadFault::Log(fault) => Some(fault.remedy()),
            LoadFault::CommittedRecordsLost(Divergence::MissingTopic { .. }) => Some(
                "this node has kept its metadata. If the topic was deleted, run `klamm quorum rejoin` here; otherwise \
                 stop all nodes and run `klamm quorum recover` with this node's copy",
            ),
            LoadFault::CommittedRecordsLost(_) => Some(
                "this node has kept its metadata. To continue with it, stop all nodes and run `klamm quorum recover`; to \
                 give it up, run `klamm quorum rejoin` here",
            ),
            LoadFault::SecondQuorum { .. } => Some(
                "only one controller may be formatted with --standalone or recovered. Run `klamm quorum rejoin` on the \
                 one whose metadata you give up",
            ),
            _ => None,
        }
    }
}

/// How the metadata log of the active controller differs from the committed records of this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Divergence {
    Shorter { end_offset: i64, committed_end: i64 },
    OtherRecord { offset: i64 },
    MissingTopic { name: Arc<str> },
    OtherRegistration,
}

impl fmt::Display for Divergence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Divergence::Shorter { end_offset, committed_end } => write!(
                f,
                "its metadata log agrees with this node's at most up to offset {end_offset}, but records up to \
                 {committed_end} are committed"
            ),
            Divergence::OtherRecord { offset } => {
                write!(f, "its metadata log does not have this node's committed record at offset {offset}")
            }
            Divergence::OtherRegistration => {
                f.write_str("its metadata does not have this controller's registration")
            }
            Divergence::MissingTopic { name } => write!(f, "its metadata does not have the topic {name}"),
        }
    }
}

/// Why a coordinator cannot read the rest of its log.
#[derive(Clone, Debug)]
pub enum CoordinatorLogFault {
    /// The header of the next batch is malformed.
    Batch(BatchFault),
    /// The partition refuses the read.
    Refused(ErrorCode),
    Disk(DiskFault),
}

impl fmt::Display for CoordinatorLogFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CoordinatorLogFault::Batch(fault) => fault.fmt(f),
            CoordinatorLogFault::Refused(error) => f.write_str(error.name()),
            CoordinatorLogFault::Disk(fault) => fault.fmt(f),
        }
    }
}

impl From<LogFault> for LoadFault {
    fn from(fault: LogFault) -> LoadFault {
        LoadFault::Log(fault)
    }
}

impl fmt::Display for StartFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StartFault::Locked { dir } => write!(f, "{} is in use by another process", dir.display()),
            StartFault::Tiered(topics) => topics.fmt(f),
            StartFault::Unformatted { dir } => write!(f, "{} is not formatted", dir.display()),
            StartFault::Unreadable { dir, fault } => write!(f, "{} cannot be used: {fault}", dir.display()),
            StartFault::WrongClusterId { dir, expected, found } => {
                write!(f, "{} belongs to cluster {found}, not to {expected}", dir.display())
            }
            StartFault::WrongNodeId { dir, configured, found } => {
                write!(f, "{} belongs to node {found}, but node.id is {configured}", dir.display())
            }
            StartFault::Metadata { dir, fault } => write!(f, "metadata in {}: {fault}", dir.display()),
            StartFault::Stopped { dir, fault } => write!(f, "metadata in {}: {fault}", dir.display()),
            StartFault::DuplicateDirectoryId { dirs: [a, b], id } => {
                write!(f, "{} and {} have the same directory id {id}", a.display(), b.display())
            }
            StartFault::Unidentified { fault, .. } => fault.fmt(f),
            StartFault::NamedTwice { dir } => write!(f, "{} is named twice in log.dirs", dir.display()),
            StartFault::MetadataElsewhere { dir } => {
                write!(f, "{} contains a metadata log, but is not metadata.log.dir", dir.display())
            }
            StartFault::PartitionTwice { partition, dirs: [a, b] } => {
                write!(f, "partition {partition} is in both {} and {}", a.display(), b.display())
            }
            StartFault::NotRegistered { timeout_ms, why } => {
                write!(f, "the broker could not register within {timeout_ms} ms: {why}")
            }
        }
    }
}

impl std::error::Error for StartFault {}

impl fmt::Display for RegistrationFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RegistrationFault::NoResponse { controllers } => {
                let addresses = controllers.iter().map(|Peer { host, port }| format!("{host}:{port}"));
                let addresses = addresses.collect::<Vec<_>>().join(", ");
                write!(f, "no response from a controller at {addresses} ({CONTROLLERS})")
            }
            RegistrationFault::Refused { error } => {
                let why = match error {
                    ErrorCode::InconsistentClusterId => {
                        "log.dirs are formatted for another cluster than the controller's"
                    }
                    ErrorCode::DuplicateBrokerRegistration => {
                        "another broker with this node.id is running, or has just ended"
                    }
                    ErrorCode::InvalidRegistration => {
                        "another broker has registered a log directory with the same directory.id in meta.properties"
                    }
                    ErrorCode::UnknownLeaderEpoch => {
                        "the controller's epoch is older than this broker's; the controller may have lost \
                         its metadata"
                    }
                    ErrorCode::ClusterAuthorizationFailed => {
                        "the controller does not allow this node ClusterAction"
                    }
                    ErrorCode::UnsupportedVersion => {
                        "the cluster uses a feature that this broker does not support"
                    }
                    ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId => {
                        return write!(
                            f,
                            "the node at the controller's address is only a broker ({CONTROLLERS})"
                        );
                    }
                    _ => "the controller has refused the registration",
                };
                write!(f, "{why} ({})", error.name())
            }
        }
    }
}
