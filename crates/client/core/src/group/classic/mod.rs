//! Membership in a classic group, with any protocol type.
//!
//! [`Member`] decides which request comes next, and [`GroupRequest::send`] sends it. The user of a member supplies a [`Protocol`],
//! computes the assignments when it leads the group, and chooses the times of heartbeats and retries.
//!
//! - `member`: the state machine; `coordinator`: its requests, and leaving the group
//! - `membership`: a consumer as such a member; `round`: its JoinGroup and SyncGroup; `heartbeats`; `status`: their results

mod coordinator;
mod heartbeats;
mod member;
mod membership;
mod round;
mod status;

pub use coordinator::{remove_member, remove_predecessors};
pub use member::{Event, GroupRequest, GroupResponse, Member, MemberOptions, Protocol, Refusal};
pub(super) use membership::Membership;
