//! The sinks for OpenSearch and Elasticsearch. They differ only in their settings.
//!
//! - `sink`: the connector; `writer`: a task; `refusals`: the records that it cannot write
//! - `aiven`, `confluent`: the settings of each class; `settings`: those of both; `options`: their meaning
//! - `action`: a record as lines of a bulk request; `document`: its value as JSON
//! - `key`: its id; `version`: its version; `types`: its dates, times and decimals
//! - `change`: Debezium's events; `unchanged`: their placeholders; `truncate`: empties an index
//! - `sender`: bulk requests; `unconfirmed`: tells repeated records from lost ones; `stored`: reads documents
//! - `index`: names and creation of indices; `mapping`: their field types; `topics`: the index of each topic
//! - `bulk`: what to send next; `outcome`: what a response says; `retries`: pauses between attempts
//! - `cluster`: requests to the servers

mod action;
mod aiven;
mod bulk;
mod change;
mod cluster;
mod confluent;
mod document;
mod index;
mod key;
mod mapping;
mod options;
pub mod outcome;
mod refusals;
mod retries;
mod sender;
mod settings;
mod sink;
mod stored;
#[cfg(test)]
mod tests;
mod topics;
mod truncate;
mod types;
mod unchanged;
mod unconfirmed;
mod version;
mod writer;

pub use aiven::{Aiven, Aiven3};
pub use confluent::Confluent;
pub use sink::SearchSink;
