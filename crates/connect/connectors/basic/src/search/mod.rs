//! The sinks for OpenSearch and Elasticsearch. They differ only in their settings.
//!
//! - `sink`: the connector; `writer`: a task; `refusals`: the records that it cannot write
//! - `aiven`, `confluent`: the settings of each class; `settings`: those of both; `options`: their meaning
//! - `action`: a record as lines of a bulk request; `document`: its value as JSON
//! - `index`: names and creation of indices; `mapping`: their field types
//! - `bulk`: what to send next; `outcome`: what a response says; `retries`: pauses between attempts
//! - `cluster`: requests to the servers

mod action;
mod aiven;
mod bulk;
mod cluster;
mod confluent;
mod document;
mod index;
mod mapping;
mod options;
pub mod outcome;
mod refusals;
mod retries;
mod settings;
mod sink;
#[cfg(test)]
mod tests;
mod writer;

pub use aiven::{Aiven, Aiven3};
pub use confluent::Confluent;
pub use sink::SearchSink;
