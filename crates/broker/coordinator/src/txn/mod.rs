//! Transactions: which partitions belong to them, and how they end.
//!
//! - [`shard`]: the coordinator; [`requests`]: its decisions about requests; [`contract`]: what it takes and returns
//! - [`transitions`]: each change of a transaction as a record
//! - [`partitions`]: sorted lists of partitions
//! - [`records`]: the messages of `__transaction_state`; [`record`]: the same as values

pub mod contract;
pub mod metrics;
pub mod partitions;
pub mod record;
pub mod records;
pub mod requests;
pub mod shard;
pub mod transitions;
