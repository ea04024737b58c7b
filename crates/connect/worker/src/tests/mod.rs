//! Tests of whole workers, and of the bytes that they share with Java's.
//!
//! - `recorded`: Java's bytes; `standalone`: the REST API without a broker; `worker_group`, `paused_broker`: groups, with a broker
//! - `plugins`, `harness`, `running`: their plug-ins, their client and their workers
//! - `mutated`: damaged input of the parsers; `additions`: what Java's API lacks

mod additions;
pub mod harness;
mod mutated;
mod paused_broker;
pub mod plugins;
mod recorded;
mod running;
mod standalone;
mod worker_group;
