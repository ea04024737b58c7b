//! What the console reads from its own node, past the brokers' authorization: handlers check the user's permissions.
//!
//! - `activity`: requests, connections and resources; `log`: recent log lines

mod activity;
mod log;

pub use activity::{Activity, ApiActivity, ListenerActivity};
pub use klamm_operations::cluster::forecast::DiskSample;
pub use klamm_operations::cluster::history::{DiskHistory, NodeHistory, SPAN_MS, STEP_MS, TrafficSample};
pub use log::{LogLevel, LogLine};

/// A read-only view of the node that runs the console. No method waits for a disk or for the network.
pub trait LocalNode: Send + Sync {
    fn history(&self) -> NodeHistory;

    fn activity(&self) -> Activity;

    /// The kept lines with an id above `after`, oldest first.
    fn log_lines(&self, after: u64) -> Vec<LogLine>;
}
