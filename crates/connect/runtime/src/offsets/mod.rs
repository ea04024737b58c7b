//! The offsets of sources, and the REST API's view of those of all connectors (Kafka: `org.apache.kafka.connect.storage`).
//!
//! - [`json`]: keys and values; `table`: the latest ones; [`file`]: the file of a standalone worker
//! - [`store`]: a file or a topic; [`connector`]: the stores of one connector
//! - [`rest`]: reading and changing them; `group`: those of a sink; [`fault`]: why that fails

pub mod connector;
pub mod fault;
pub mod file;
mod group;
pub mod json;
pub mod rest;
pub mod store;
mod table;
