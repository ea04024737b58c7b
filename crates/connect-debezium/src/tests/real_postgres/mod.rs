//! The task with a real server.
//!
//! - `restarts`: at random offsets; `operation`: the slot, snapshots, publications and rights

mod operation;
mod restarts;
