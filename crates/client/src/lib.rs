#![doc = include_str!("../README.md")]
//!
//! # Modules
//!
//! - `config`: settings; `client`: what all three clients have; `error`
//! - `record`, `serialize`: records and their keys and values
//! - `producing`, `consuming`, [`admin`]: the three clients
//! - `connector`, `interceptor`: code of the application; `statistics`, `metrics`: counters
//! - `earlier`: the API of earlier releases
//!
//! Not in this crate: requests, batches and the protocols of groups, which `klamm-client-core` has.

#![warn(missing_docs, missing_debug_implementations)]

pub mod admin;
mod client;
mod config;
mod connector;
mod consuming;
mod earlier;
mod error;
#[doc = include_str!("../GUIDE.md")]
pub mod guide {}
mod interceptor;
mod metrics;
mod producing;
mod record;
mod serialize;
mod statistics;

pub use admin::Admin;
pub use bytes::Bytes;
pub use client::Monitor;
pub use config::Config;
pub use connector::Connector;
pub use consuming::{
    Assignor, CommittedOffset, Group, GroupMember, KafkaConsumer, Member, Offset, RebalanceListener,
};
#[doc(hidden)]
pub use earlier::*;
pub use error::{BoxError, Error, ErrorKind, Result};
pub use interceptor::{Interceptor, OutgoingRecord};
#[doc(inline)]
pub use klamm_client_core::TopicPartition;
pub use metrics::Metric;
pub use producing::{Delivery, KafkaProducer, Partitioner, Placement};
pub use record::{ConsumerRecord, Header, ProducerRecord, RecordMetadata};
#[cfg(feature = "json")]
pub use serialize::Json;
pub use serialize::{Deserializer, Serializer, Standard};
pub use statistics::{BrokerStatistics, ConsumedPartition, ProducedPartition, Statistics, Traffic};
