//! The classic group protocol: one member, the leader, assigns the partitions (Kafka: the classic part of
//! `GroupMetadataManager`).
//!
//! ```text
//! join ─► rebalance: wait for all ─► generation ─► responses to all joins ─► sync of the leader ─► log ─► syncs
//! ```
//!
//! Waiting requests and timers are only in memory; the log has the generation with its assignments.
//!
//! - [`group`], [`member`], [`member_id`]: the state; [`context`]: a decision about one group, and its timers
//! - [`join`], [`sync`], [`heartbeat`], [`leave`]: requests of members
//! - [`describe`]: the group in DescribeGroups
//! - [`rebalance`]: how a generation is formed; [`stored`]: effects of records that are in the log

pub mod context;
mod describe;
pub mod group;
mod heartbeat;
pub mod join;
mod leave;
pub mod member;
pub mod member_id;
mod rebalance;
mod stored;
mod sync;

pub use context::{After, DecisionContext};
pub use group::{ClassicGroup, ClassicGroupState};
pub use member::Member;
