//! Membership in a classic group.
//!
//! - `membership`: a consumer as a member; `round`: one JoinGroup and SyncGroup; `heartbeats`; `status`: what these find out

mod heartbeats;
mod membership;
mod round;
mod status;

pub(super) use membership::Membership;
