//! Why a start does not format empty directories, and what to do about it.

use std::fmt;

/// What makes it unclear whether the node is new.
#[derive(Debug)]
pub enum Ambiguity {
    NoClusterId,
    NoVoters,
    MayHaveGrown,
    /// The directory has no `meta.properties`, but a log with records.
    HasRecords {
        dir: String,
    },
    FormattedBefore {
        marker: String,
    },
}

impl fmt::Display for Ambiguity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ambiguity::NoClusterId => {
                f.write_str("the log directories are empty, and the settings name other controllers")
            }
            Ambiguity::NoVoters => {
                f.write_str("the log directories are empty, and the first voters of the quorum are unknown")
            }
            Ambiguity::MayHaveGrown => {
                f.write_str("the log directories are empty, and other controllers may have joined this one")
            }
            Ambiguity::HasRecords { dir } => write!(f, "{dir} has records, but no meta.properties"),
            Ambiguity::FormattedBefore { marker } => {
                write!(f, "the log directories are empty, but {marker} shows that this node has run before")
            }
        }
    }
}

impl Ambiguity {
    /// What to do about it.
    pub fn advice(&self) -> &'static str {
        match self {
            Ambiguity::NoClusterId => {
                "if a disk is not mounted, mount it; otherwise set CLUSTER_ID to the id of the cluster, or run klamm \
                 kafka-storage format. If the bootstrap server is this node, put its address into advertised.listeners"
            }
            Ambiguity::NoVoters => {
                "to join a cluster, set controller.quorum.auto.join.enable=true; for a new one, put the only bootstrap server \
                 into advertised.listeners, set controller.quorum.voters (KAFKA_CONTROLLER_QUORUM_VOTERS), or run klamm \
                 kafka-storage format --standalone first"
            }
            Ambiguity::MayHaveGrown => {
                "add them to controller.quorum.bootstrap.servers; for a new cluster, run klamm kafka-storage format --standalone"
            }
            Ambiguity::HasRecords { .. } => {
                "restore that file, or run klamm kafka-storage format with the id of the cluster"
            }
            Ambiguity::FormattedBefore { .. } => {
                "if a disk is not mounted, mount it; if it is new, delete that file"
            }
        }
    }
}
