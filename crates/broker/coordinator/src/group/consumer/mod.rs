//! Groups in which the coordinator assigns the partitions (KIP-848).
//!
//! ```text
//! heartbeat ─► epoch of the group ─► target assignment ─► the member revokes, then gets its partitions
//! ```
//! Everything but timers is in the log. A member gets the epoch of a target assignment when it has revoked all
//! partitions that are not part of it; a partition is given away when its last owner has revoked it.
//!
//! - [`group`], [`member`], [`subscriptions`]: the state; [`record`], [`write`]: its records
//! - [`heartbeat`], [`leave`], [`matching`]: the decisions; [`request`], [`target`], [`reconcile`]: their parts
//! - [`offsets`]: which clients may commit; [`migration`]: from classic groups and back;
//!   [`consumer_protocol`]: subscriptions and assignments of their members
//! - [`assignor`]: assigns partitions; [`regex`]: subscriptions by expression; [`hash`]: whether topics have changed
//! - [`kind`]: what differs from other kinds of groups;
//!   [`describe`]: the group in ConsumerGroupDescribe

pub mod assignor;
pub mod consumer_protocol;
mod describe;
pub mod group;
pub mod hash;
pub mod heartbeat;
mod kind;
pub mod leave;
pub mod matching;
pub mod member;
pub mod migration;
mod offsets;
mod reconcile;
pub mod record;
pub mod regex;
pub mod request;
mod subscriptions;
mod target;
pub mod write;

pub use group::{ConsumerGroup, ConsumerGroupState};
pub use record::ConsumerRecord;
