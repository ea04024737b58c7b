//! The decisions of a worker's group, without I/O. Java's workers can be in the same group, and either kind
//! can lead it.
//!
//! - `protocol`: metadata and assignments; `membership`: what a member has, and when it joins; `assignor`: the leader's part

mod assignor;
mod membership;
mod protocol;

pub use assignor::{Assignor, Change, Claim};
pub use membership::{Leader, Membership};
pub use protocol::{Assignment, Metadata};
