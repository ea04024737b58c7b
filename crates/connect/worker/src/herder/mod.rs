//! Makes this worker run its part of what the config topic says (Kafka: `DistributedHerder`,
//! `StandaloneHerder`). A standalone worker is a leader that has all jobs, and whose topics are in memory.
//!
//! - `shared`: the state of all parts; `run`: runs them, and stops the worker
//! - `roster`: decides which jobs start and stop; `supervisor`: does it; `reports`, `progress`: their statuses
//! - `joining`, `session`: the requests to the group's coordinator
//! - `planner`: stores the tasks that connectors want; `fencing`: exactly-once sources; `leading`: the leader's other duties
//! - `requests`: the changes that users ask for
//! - `actions`, `action_runs`: long requests to connectors

mod action_runs;
mod actions;
mod fencing;
mod joining;
mod leading;
mod planner;
mod progress;
mod reports;
mod requests;
mod roster;
mod run;
mod session;
mod shared;
mod supervisor;
#[cfg(test)]
mod tests;

pub use requests::{Probe, Put};
pub use shared::{Herder, Parts, VERSION};
