//! Groups of all types: the decisions of their coordinator, and its records.
//!
//! - [`records`]: the messages of `__consumer_offsets`; [`record`]: the same as values
//! - [`contract`]: inputs and results; [`refusal`]: errors; [`memory`]: the size of the state in bytes
//! - [`kind`]: groups of all kinds, and what differs between them
//! - [`classic`]: the protocol in which a member assigns the partitions; [`consumer`]: that in which the coordinator does
//! - [`streams`]: groups of Kafka Streams applications, whose tasks the coordinator assigns
//! - [`share`]: members that read the same partitions record by record
//! - [`offsets`]: what groups have committed; [`metadata`]: the topics of the cluster
//! - [`timer`]: timers of groups and members
//! - [`shard`]: all of it for one partition of the topic

pub mod classic;
pub mod consumer;
pub mod contract;
pub mod kind;
pub mod memory;
pub mod metadata;
mod offset_table;
pub mod offsets;
pub mod record;
pub mod records;
pub mod refusal;
pub mod shard;
pub mod share;
pub mod streams;
pub mod timer;
