//! Tests of whole workers, and of the bytes that they share with Java's.
//!
//! - `recorded`: Java's bytes; `standalone`: the REST API without a broker; `worker_group`: groups, with a broker
//! - `plugins`, `harness`: their plug-ins and their client

mod harness;
mod plugins;
mod recorded;
mod standalone;
mod worker_group;
