//! Connect's transforms and predicates (Kafka: `connect/transforms`), and those of other projects that most pipelines use.
//!
//! - `classes`: their names; `common`: what several of them need
//! - `fields`: changes of keys and values; `headers`: of headers
//! - `routers`: changes of topics; `predicates`: tests of records, and `Filter`
//! - `debezium`: transforms of change events; `confluent`: two of Confluent's transforms; `iceberg`: those of Apache Iceberg
//! - [`date_pattern`]: settings that are patterns of dates; [`times`]: the usual forms of times

mod classes;
mod common;
mod confluent;
pub mod date_pattern;
mod debezium;
mod fields;
mod headers;
mod iceberg;
mod predicates;
mod routers;
#[cfg(test)]
mod tests;
pub mod times;

pub use classes::register;
