//! The API of earlier releases, under its old paths. It is that of the engine, and is left out of the documentation.

pub use klamm_client_core::{
    Address, ApiRanges, AuthenticationFault, ClientFault, ClusterOptions, Compression, CompressionType,
    Connection, ConnectionOptions, ConsumerOptions, CoordinatorType, ErrorCode, HeaderRef, NoAddress, Node,
    OnUnreachable, PartitionLeader, ProducerOptions, Request, Rng, Role, Security, SecurityFault, SeededRng,
    Topic, address, cluster, connection, consumer, fault, group, partitioner, producer, properties, request,
    security, versions,
};

/// The engine's cluster.
#[deprecated(note = "use `Config` with `KafkaProducer`, `KafkaConsumer` or `Admin`")]
pub type Cluster = klamm_client_core::Cluster;

/// The engine's consumer.
#[deprecated(note = "use `KafkaConsumer`")]
pub type Consumer = klamm_client_core::Consumer;

/// The engine's producer.
#[deprecated(note = "use `KafkaProducer`")]
pub type Producer = klamm_client_core::Producer;
