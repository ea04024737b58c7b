//! A Kafka client: a producer with transactions, a consumer, consumer groups, and administration. Klamm's tools and nodes
//! use it, and other programs can.
//!
//! It supports brokers from Kafka 0.10 on, and sends each request in the newest version that client and node support.
//! Options have the defaults of Kafka's clients, and [`properties`] reads them from Kafka's properties.
//!
//! It runs on the caller's tokio runtime, so that records are sent and fetched while the application awaits something. Only
//! the heartbeats of groups and requests for OAuth tokens have a thread, one for the whole process: members stay in their groups while the application
//! computes.
//!
//! # Writing and reading
//!
//! ```no_run
//! use std::collections::BTreeSet;
//! use std::time::Duration;
//!
//! use klamm_client::group::{GroupConsumer, GroupOptions, Subscription};
//! use klamm_client::producer::NewRecord;
//! use klamm_client::{Address, Cluster, ClusterOptions, Consumer, ConsumerOptions, Producer, ProducerOptions};
//!
//! # async fn example() -> Result<(), Box<dyn std::error::Error>> {
//! let cluster = Cluster::new(ClusterOptions::new(vec![Address::new("localhost", 9092)]));
//!
//! let producer = Producer::start(cluster.clone(), ProducerOptions::default());
//! let record = NewRecord { topic: "words".into(), value: Some("hello".into()), ..NewRecord::default() };
//! let delivered = producer.send(record).await?.delivered().await?;
//! println!("partition {}, offset {}", delivered.partition, delivered.offset);
//!
//! let topics = Subscription::Topics(BTreeSet::from(["words".to_owned()]));
//! let consumer = Consumer::new(cluster, ConsumerOptions::default());
//! let mut consumer = GroupConsumer::new(consumer, GroupOptions::new("readers"), topics);
//! for record in consumer.poll(Duration::from_secs(10)).await? {
//!     println!("{:?}", record.value);
//! }
//! consumer.close().await?;
//! # Ok(())
//! # }
//! ```
//!
//! # Groups
//!
//! Members of a group share the partitions of their topics. With [`GroupProtocol::Consumer`](group::GroupProtocol) the
//! coordinator assigns them (KIP-848, `group.protocol=consumer`), so that only the partitions that move are revoked; the
//! default is the classic protocol, as in Kafka 4.4. A [`RebalanceListener`](group::RebalanceListener) commits what was
//! processed before other members get a partition, so that no record is read twice. The program `examples/group_member.rs`:
//!
//! ```no_run,standalone_crate
#![doc = include_str!("../examples/group_member.rs")]
//! ```
//!
//! # Consume, transform, produce: exactly once
//!
//! The program `examples/exactly_once.rs`:
//!
//! ```no_run,standalone_crate
#![doc = include_str!("../examples/exactly_once.rs")]
//! ```
//!
//! # TLS and SASL
//!
//! [`Security::take`] reads Kafka's properties `security.protocol`, `ssl.*` and `sasl.*`, and [`Cluster::with_security`] uses
//! them on every connection; [`security`] has an example. A failed [authentication](ClientFault::authentication) is not
//! repeated.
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
//! # Not supported
//!
//! SASL with brokers before Kafka 1.0; share groups; two-phase commit (KIP-939); metrics.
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
//! - [`properties`]: options of all of these from Kafka's properties
//!
//! Not in this crate: parts of a broker, command lines.

pub mod address;
pub mod admin;
mod background;
mod clock;
pub mod cluster;
mod concurrent;
pub mod connection;
pub mod consumer;
pub mod fault;
pub mod group;
pub mod partitioner;
pub mod producer;
pub mod properties;
pub mod request;
pub mod security;
pub mod versions;

pub use address::{Address, NoAddress};
pub use cluster::{
    Cluster, ClusterOptions, CoordinatorType, Node, OnUnreachable, PartitionLeader, Role, Topic,
};
pub use connection::{Connection, ConnectionOptions};
pub use consumer::{Consumer, ConsumerOptions};
pub use fault::ClientFault;
pub use klamm_base::TopicPartition;
pub use klamm_base::rng::{Rng, SeededRng};
pub use producer::{Producer, ProducerOptions};
pub use request::Request;
pub use security::{AuthenticationFault, Security, SecurityFault};
pub use versions::ApiRanges;
