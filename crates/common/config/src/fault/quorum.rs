//! Invalid addresses of controllers. Kafka: `QuorumConfig`.

use std::fmt;

/// A fault of `controller.quorum.voters` or `controller.quorum.bootstrap.servers`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum QuorumFault {
    VoterShape,
    VoterId { text: String },
    VoterHost { entry: String },
    ServerHost { entry: String },
    Port { text: String },
}

impl fmt::Display for QuorumFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const FORM: &str = "Each entry should be in the form `{id}@{host}:{port}`.";
        match self {
            QuorumFault::VoterShape => {
                write!(f, "Invalid configuration value for controller.quorum.voters. {FORM}")
            }
            QuorumFault::VoterId { text } => write!(f, "Failed to parse voter ID as an integer from {text}"),
            QuorumFault::VoterHost { entry } => write!(
                f,
                "Failed to parse host name from entry {entry} for the configuration controller.quorum.voters. {FORM}"
            ),
            QuorumFault::ServerHost { entry } => write!(
                f,
                "Failed to parse host name from {entry} for the configuration controller.quorum.bootstrap.servers. \
                 Each entry should be in the form \"{{host}}:{{port}}\""
            ),
            QuorumFault::Port { text } => write!(f, "port out of range:{text}"),
        }
    }
}
