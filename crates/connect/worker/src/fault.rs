//! Why a worker does not start, or cannot go on.

use std::fmt;

/// The messages name the cause and the remedy, and contain no secrets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WorkerFault {
    /// A setting of the worker or of an initial connector is missing, invalid or not supported.
    Settings(String),
    /// A listener cannot be bound.
    Listener(String),
    /// The brokers cannot be reached, refuse the worker, or have unsuitable topics.
    Cluster(String),
    /// The config topic has connectors that this worker cannot run: the name of each, and the reasons.
    Unsupported(Vec<(String, Vec<String>)>),
}

impl fmt::Display for WorkerFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            WorkerFault::Settings(message)
            | WorkerFault::Listener(message)
            | WorkerFault::Cluster(message) => f.write_str(message),
            WorkerFault::Unsupported(connectors) => {
                f.write_str("this worker does not join its group, because it cannot run these connectors. ")?;
                f.write_str(
                    "Change or move them, or let them fail with klamm.connect.join.with.unsupported=true:",
                )?;
                for (name, reasons) in connectors {
                    write!(f, "\n  {name}: {}", reasons.join("; "))?;
                }
                Ok(())
            }
        }
    }
}

impl std::error::Error for WorkerFault {}
