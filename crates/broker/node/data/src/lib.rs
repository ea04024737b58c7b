//! The path of records: the partitions of a broker, their replication, and the APIs that write and read them. The first
//! build optimises this crate and not those beside it, so code that no record passes through belongs elsewhere.
//!
//! Modules, highest first:
//! * [`LocalReplicas`] – what queues, links and tiered storage may do with the partitions
//! * [`api`] – Produce, Fetch, ListOffsets and OffsetForLeaderEpoch
//! * [`leader_responses`] – appends what the followers on this broker have fetched
//! * [`ReplicaManager`] – owns the partitions and their replication; [`remote_logs`] – their remote parts
//! * [`replication`] – copies the partitions that other brokers lead, and keeps the ISRs
//! * [`partitions`] – a partition with its log, and the log directories
//!
//! The crate imports no other part of a node. A [`CommitListener`] learns that records are committed, a
//! [`transactions::TransactionCoordinator`] confirms the partitions of a transaction, and the channel in `host` reaches
//! the controller.

pub mod api;
pub mod leader_responses;
mod local;
mod manager;
pub mod partitions;
mod remote_logs;
pub mod replication;
pub mod transactions;

pub use local::LocalReplicas;
pub use manager::{CommitListener, ReplicaManager, ReplicaManagerParts};
