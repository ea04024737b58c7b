//! Translates the offsets of groups to the target cluster (Kafka: `MirrorCheckpointConnector`, `MirrorCheckpointTask`).
//!
//! - `settings`: the table; `plan`: finds the groups
//! - `sync_store`: translates an offset; `history`: decides which translations are new checkpoints
//! - `task`: the task; `rounds`: its requests; `reader`: reads an internal topic

pub mod history;
mod plan;
mod reader;
mod rounds;
mod settings;
pub mod sync_store;
mod task;

pub use task::MirrorCheckpoint;
