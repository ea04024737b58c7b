//! Translates the offsets of groups to the target cluster (Kafka: `MirrorCheckpointConnector`, `MirrorCheckpointTask`).
//!
//! - `plan`: finds the groups
//! - `sync_store`: translates an offset; `history`: decides which translations are new checkpoints
//! - `task`: the task; `rounds`: its requests; `reader`: reads an internal topic
//! - `commit`: commits in the target cluster; `per_group`: concurrent requests; `latencies`: metrics

mod commit;
pub mod history;
mod latencies;
mod per_group;
mod plan;
mod reader;
mod rounds;
pub mod sync_store;
mod task;

pub use task::MirrorCheckpoint;
