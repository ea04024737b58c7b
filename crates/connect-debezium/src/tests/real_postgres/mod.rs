//! The task with a real server.
//!
//! - `restarts`: at random offsets; `operation`: the slot, snapshots, publications and rights
//! - `gaps`: what could lose changes without an error

mod gaps;
mod operation;
mod restarts;
