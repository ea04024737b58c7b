//! Sends records.
//!
//! - `producer`: the client; `transactions`: its transactions
//! - `delivery`: the result of a record

mod delivery;
mod producer;
mod transactions;

pub use delivery::Delivery;
pub use producer::KafkaProducer;
