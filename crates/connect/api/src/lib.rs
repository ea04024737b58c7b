//! What a connector, a converter or a transform of Kafka Connect is made of (Kafka: `connect/api`).
//!
//! - [`data`]: schemas and values; [`record`]: records; [`offsets`]: the positions of sources and sinks
//! - [`settings`]: one table for parsing, validation and documentation; [`pattern`]: Java's regular expressions
//! - [`failure`]: the three kinds of errors
//! - [`change`]: Debezium's events; [`placeholder`]: its marks for unchanged large values
//! - [`plugin`]: the traits, and the list of a worker's classes; [`refill`]: the repair of a table's copy
//!
//! Not in this crate: I/O, threads, a runtime.

pub mod change;
pub mod data;
pub mod failure;
pub mod offsets;
pub mod pattern;
pub mod placeholder;
pub mod plugin;
pub mod record;
pub mod refill;
pub mod settings;

pub use bytes::Bytes;
pub use data::{
    Decimal, Field, Logical, Schema, SchemaAndValue, SchemaBuilder, SchemaCache, Struct, Type, Value,
};
pub use failure::{Failure, FailureKind};
pub use klamm_base::TopicPartition;
pub use offsets::{Fields, SinkOffset, SinkOffsets, SourceOffset};
pub use pattern::Pattern;
pub use plugin::{
    Action, Batch, Connector, Context, ConvertFault, Converter, Counter, Gauge, LocalFuture, Messages,
    Metrics, Paused, Plugins, Predicate, Receipt, Role, Sink, Source, Tasks, Transform, Verdict, Warnings,
};
pub use record::{Header, Origin, Record, SinkRecord};
pub use settings::{Importance, Problem, Properties, Setting, Settings};
