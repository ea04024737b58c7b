//! Queues: what the leader of a partition does for share groups (KIP-932, ADR 0017).
//!
//! The members of a share group read the same partition at the same time. So the leader, not the consumer, remembers what
//! has become of each record. A *share partition* is this state for one group and one partition. A member *acquires*
//! records, which locks them for a time, and *acknowledges* each as done, to be delivered again, or dead. The leader
//! stores every change at a share coordinator before it confirms it, so that the next leader can continue.
//!
//! `klamm_coordinator::share` has the decisions. Modules, highest first:
//! * [`api`] – ShareFetch, ShareAcknowledge and DescribeShareGroupOffsets
//! * [`leader`] – the work that takes time: reading the log, storing the state, writing dead letters
//! * [`Queues`] – the owner; [`shares`] – the share partitions with their locks, timers and waiting requests

pub mod api;
pub mod leader;
mod owner;
pub mod shares;

pub use owner::Queues;
