//! The task with a real server.
//!
//! - `restarts`: at random offsets; `operation`: the slot, snapshots, publications and rights
//! - `gaps`: what could lose changes without an error; `large_values`: those that the log lacks
//! - `pauses`: the connection of a paused task, and the metrics

mod gaps;
mod large_values;
mod operation;
mod pauses;
mod restarts;
