//! Membership in a streams group (KIP-1071; Kafka: `StreamsMembershipManager`). Each thread is a member.
//!
//! | Module | Purpose |
//! |---|---|
//! | [`member`] | what a thread calls |
//! | [`machine`] | the state machine of a member, without I/O |
//! | [`heartbeats`] | sends the requests of the state machine when they are due |
//! | [`statuses`] | the problems that the coordinator reports |
//! | [`tasks`] | sets of tasks, and the processes that have them |
//! | [`topology`], [`description`] | the topology in a heartbeat, and its nodes for tools (KIP-1331) |
//! | [`sole_member`] | the membership of a whole process with `group.protocol=none` |

mod description;
mod heartbeats;
mod machine;
mod member;
mod sole_member;
mod statuses;
mod tasks;
#[cfg(test)]
mod tests;
mod topology;

pub use machine::Change;
pub use member::Member;
pub use sole_member::SoleMember;
pub use tasks::{Endpoints, TaskOffsets, Tasks};
