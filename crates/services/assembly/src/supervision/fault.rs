//! Why nodes do not start or stop, or why a request of the control API fails.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use klamm_client_core::ClientFault;

#[derive(Debug, thiserror::Error)]
pub enum SupervisionFault {
    /// A call for a process, a signal or a socket has failed.
    #[error("cannot run the nodes: {0}")]
    System(io::Error),
    /// Standard output does not take the description.
    #[error("cannot write the addresses to standard output: {0}")]
    Output(io::Error),
    /// `line` is the last one of the node's log, or names the signal.
    #[error("node {node} has ended: {line} (see {})", .log.display())]
    NodeEnded { node: i32, log: PathBuf, line: String },
    /// The request or a setting is malformed.
    #[error("{0}")]
    Invalid(String),
    /// There is no such route, node or partition.
    #[error("{0}")]
    Unknown(String),
    /// The present state of the cluster does not allow the request.
    #[error("{0}")]
    Conflict(String),
    /// A request to a node has failed.
    #[error("{0}")]
    Client(ClientFault),
    /// `reason` is what was still missing.
    #[error("timed out after {} s: {reason}", .after.as_secs())]
    TimedOut { after: Duration, reason: String },
}

impl SupervisionFault {
    pub(super) fn timed_out(after: Duration, reason: impl Into<String>) -> SupervisionFault {
        SupervisionFault::TimedOut { after, reason: reason.into() }
    }
}

impl From<io::Error> for SupervisionFault {
    fn from(source: io::Error) -> SupervisionFault {
        SupervisionFault::System(source)
    }
}

impl From<ClientFault> for SupervisionFault {
    fn from(fault: ClientFault) -> SupervisionFault {
        SupervisionFault::Client(fault)
    }
}
