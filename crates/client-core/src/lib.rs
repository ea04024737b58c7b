//! The engine of Klamm's Kafka client. Klamm's tools and nodes use it directly; other programs use `klamm-client`, which
//! has the stable API and the guide.
//!
//! It supports brokers from Kafka 0.10 on, and sends each request in the newest version that client and node support.
//! Options have the defaults of Kafka's clients, and [`properties`] reads them from Kafka's properties.
//!
//! It runs on the caller's tokio runtime. Only the heartbeats of groups and requests for OAuth tokens have a thread, one
//! for the whole process: members stay in their groups while the application computes.
//!
//! `klamm-client` also re-exports the public modules of this crate, which were its first API. Items may be added to them,
//! but not removed or changed: public structs get no new fields, and public enums no new variants.
//!
//! # Errors
//!
//! Requests that can succeed later are repeated until a timeout of the options. [`ClientFault`] is the result of a
//! request, [`ProduceFault`](producer::ProduceFault) that of a record, and
//! [`TransactionFault`](producer::TransactionFault) that of a transaction, which may have to be aborted and repeated.
//!
//! Clients try to connect again for long before they return a fault. [`ClusterOptions::on_unreachable`] learns at once that a
//! broker cannot be reached, and [`ClientFault::advertised_by`] that it has advertised this address: then
//! `advertised.listeners` may be wrong.
//!
//! # Modules
//!
//! - [`address`]: `host:port`; [`fault`]: errors of requests
//! - [`request`]: requests and their responses; [`versions`]: the API versions that a node supports
//! - [`connection`]: one connection, requests pipelined; [`security`]: its TLS and SASL
//! - [`cluster`]: nodes, controller, coordinators, leaders, retries
//! - [`partitioner`]: partitions of records; [`producer`]: sends records; [`consumer`]: reads partitions;
//!   [`group`]: members of consumer groups
//! - [`admin`]: administration of a cluster
//! - `registry`: a client of a Schema Registry, with the feature `registry`
//! - [`traffic`]: counters of connections; [`telemetry`]: sends metrics to the cluster
//! - [`properties`]: options of all of these from Kafka's properties
//!
//! Not in this crate: parts of a broker, command lines.

pub mod address;
pub mod admin;
mod authentication;
mod background;
mod backoff;
mod clock;
pub mod cluster;
pub mod concurrent;
pub mod connection;
pub mod consumer;
pub mod fault;
pub mod group;
pub mod partitioner;
pub mod producer;
pub mod properties;
#[cfg(feature = "registry")]
pub mod registry;
pub mod request;
pub mod security;
pub mod telemetry;
pub mod traffic;
pub mod versions;

pub use address::{Address, NoAddress};
pub use cluster::{
    Cluster, ClusterOptions, CoordinatorType, Node, OnUnreachable, PartitionLeader, Role, Topic,
};
pub use connection::{Connection, ConnectionOptions};
pub use consumer::{Consumer, ConsumerOptions};
pub use fault::ClientFault;
pub use klamm_base::rng::{Rng, SeededRng};
pub use klamm_base::{ErrorCode, TopicPartition};
pub use klamm_records::{Compression, CompressionType, Header as HeaderRef};
pub use producer::{Producer, ProducerOptions};
pub use request::Request;
pub use security::{AuthenticationFault, Security, SecurityFault};
pub use versions::ApiRanges;
