//! Why the quorum cannot be recovered. Each message names the remedy.

use std::fmt;
use std::path::PathBuf;

use klamm_log::LogFault;

/// Why a recovery is refused, or has failed.
#[derive(Debug)]
pub enum RecoveryFault {
    Log(LogFault),
    /// This node's directory has no `meta.properties` with a cluster id and a directory id.
    Unformatted {
        dir: PathBuf,
    },
    /// This node's directory belongs to another node.
    OtherNode {
        dir: PathBuf,
        found: i32,
        configured: i32,
    },
    /// A copy has no `meta.properties`.
    Unidentified {
        dir: PathBuf,
    },
    OtherCluster {
        dir: PathBuf,
        found: String,
        expected: String,
    },
    /// A named directory has no records of the metadata log.
    NoMetadata {
        dir: PathBuf,
    },
    /// No copy has usable records.
    NoCopy,
    /// The newest copy lacks records that another one knows to be committed.
    Diverged {
        newest: PathBuf,
        other: PathBuf,
    },
    NotAController,
    /// `controller.quorum.voters` does not contain this node.
    NotAVoter {
        node_id: i32,
    },
    /// The voters are not in the settings, and the metadata is too old to contain them.
    NeedsStaticVoters,
    /// This node would found a new cluster without its metadata.
    OnlyVoter,
    EpochsUsedUp,
}

impl From<LogFault> for RecoveryFault {
    fn from(fault: LogFault) -> RecoveryFault {
        RecoveryFault::Log(fault)
    }
}

impl fmt::Display for RecoveryFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RecoveryFault::Log(fault @ LogFault::Locked { .. }) => write!(f, "{fault}; stop the node first"),
            RecoveryFault::Log(fault) => fault.fmt(f),
            RecoveryFault::Unformatted { dir } => write!(
                f,
                "{} is not formatted; run `klamm kafka-storage format` with the cluster.id in meta.properties of a \
                 surviving node, and with --no-initial-controllers unless controller.quorum.voters is set",
                dir.display()
            ),
            RecoveryFault::OtherNode { dir, found, configured } => write!(
                f,
                "{} belongs to node {found}, but node.id is {configured}; use the settings of that node",
                dir.display()
            ),
            RecoveryFault::Unidentified { dir } => write!(
                f,
                "neither {} nor its parent has a meta.properties, so its cluster is unknown; copy that file together \
                 with __cluster_metadata-0",
                dir.display()
            ),
            RecoveryFault::OtherCluster { dir, found, expected } => write!(
                f,
                "{} belongs to cluster {found}, but this node is formatted for {expected}",
                dir.display()
            ),
            RecoveryFault::NoMetadata { dir } => write!(
                f,
                "{} has no records of the metadata log; name the node's metadata.log.dir, which is the first of its \
                 log.dirs by default",
                dir.display()
            ),
            RecoveryFault::NoCopy => f.write_str(
                "there is no usable copy of the metadata; copy meta.properties and __cluster_metadata-0 of a surviving \
                 controller or broker into a directory, and add --from DIR",
            ),
            RecoveryFault::Diverged { newest, other } => write!(
                f,
                "the copies have different histories: {} has the latest epoch, but lacks committed records of {}; \
                 choose the history to keep with --use DIR",
                newest.display(),
                other.display()
            ),
            RecoveryFault::NotAController => f.write_str(
                "this node is no controller; if its copy is the best, copy its meta.properties and __cluster_metadata-0 \
                 into a directory on a controller, and run the command there with --from DIR",
            ),
            RecoveryFault::NotAVoter { node_id } => {
                write!(f, "controller.quorum.voters does not contain this node, {node_id}; add it")
            }
            RecoveryFault::NeedsStaticVoters => f.write_str(
                "the cluster's metadata.version is older than 3.9, which needs static voters; set \
                 controller.quorum.voters",
            ),
            RecoveryFault::OnlyVoter => f.write_str(
                "this node is the only controller in its settings, so there is no quorum to join; to replace its \
                 metadata by another copy, run `klamm quorum recover --use DIR`",
            ),
            RecoveryFault::EpochsUsedUp => {
                f.write_str("the epochs of the metadata are too high to skip the ones that may be missing")
            }
        }
    }
}

impl std::error::Error for RecoveryFault {}
