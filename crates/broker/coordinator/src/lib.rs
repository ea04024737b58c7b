//! The coordinators of groups, transactions and share state: what they decide and what they write into their logs.
//!
//! Absent on purpose: clocks, files, the cluster's metadata, everything asynchronous.
//!
//! - [`shard`]: what every coordinator has to offer; [`timers`], [`timeline`]: data structures for them
//! - [`re2`]: regular expressions that clients send
//! - [`group`]: groups of all kinds and their offsets, in `__consumer_offsets`
//! - [`share`]: state of share partitions, in `__share_group_state`
//! - [`txn`]: transactions, in `__transaction_state`

pub mod group;
mod prefixed;
pub mod re2;
pub mod shard;
pub mod share;
pub mod timeline;
pub mod timers;
pub mod txn;

use klamm_base::codec::MessageType;

/// All message types of this crate.
pub fn registry() -> impl Iterator<Item = &'static MessageType> {
    group::records::registry().iter().chain(share::records::registry()).chain(txn::records::registry())
}
