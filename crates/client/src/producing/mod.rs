//! Sends records.
//!
//! - `producer`: the client; `transactions`: its transactions
//! - `delivery`: the result of a record; `partitioner`: its partition

mod delivery;
pub(crate) mod partitioner;
mod producer;
mod transactions;

pub use delivery::Delivery;
pub use partitioner::{Partitioner, Placement};
pub use producer::KafkaProducer;
