//! Groups of Kafka Streams applications (KIP-1071): the coordinator knows the topology and assigns its tasks.
//!
//! | State of a group | When |
//! |---|---|
//! | Empty | it has no members |
//! | NotReady | topics of the topology are missing, or have unsuitable numbers of partitions |
//! | Assigning | the target assignment is older than the group's epoch |
//! | Reconciling | a member does not have its target assignment yet |
//! | Stable | otherwise |
//!
//! - [`record`]: what the log has; [`group`], [`member`], [`tasks`], [`topology`]: the state; [`recent`]: the part of it
//!   that is not in the log
//! - [`request`]: checks of a heartbeat alone; `sender`: the member that has sent it; [`heartbeat`], [`leave`]: decisions
//! - [`topics`]: numbers of partitions and tasks; `target`, [`assignor`]: the target assignment; `reconcile`: a member's
//!   steps towards it
//! - [`response`], [`status`]: what a member is told; `describe`, [`description`]: what administrators are told
//! - `kind`: offsets and deletion; `java_order`: how Kafka chooses among equals

pub mod assignor;
mod describe;
pub mod description;
pub mod group;
pub mod heartbeat;
mod java_order;
mod kind;
pub mod leave;
pub mod member;
pub mod recent;
mod reconcile;
pub mod record;
pub mod request;
pub mod response;
mod sender;
pub mod status;
pub(crate) mod target;
pub mod tasks;
pub mod topics;
pub mod topology;

pub use group::StreamsGroup;
