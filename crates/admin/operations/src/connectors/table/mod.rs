//! Writes a topic to an Iceberg table, with one sink.
//!
//! - `content`: what the topic has, and the converters for it; `settings`: the configuration; `start`: creates the connector

mod content;
mod settings;
mod start;

pub use content::{RecordPart, Serialization, TopicContent};
pub use settings::{TableSink, TopicTable};
