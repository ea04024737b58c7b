//! Membership in a streams group (KIP-1071; Kafka: `StreamsMembershipManager`). Each thread is a member.
//!
//! - [`member`]: what a thread calls; [`tasks`]: sets of tasks, and the processes that have them
//! - [`machine`]: the state machine; [`statuses`]: what the coordinator reports; [`heartbeats`]: its clock and requests
//! - [`topology`]: the topology of requests; [`description`]: its nodes (KIP-1331)
//! - [`seat`]: the membership of a process with `group.protocol=none`

mod description;
mod heartbeats;
mod machine;
mod member;
mod seat;
mod statuses;
mod tasks;
#[cfg(test)]
mod tests;
mod topology;

pub use machine::Change;
pub use member::Member;
pub use seat::Seat;
pub use tasks::{Endpoints, TaskOffsets, Tasks};
