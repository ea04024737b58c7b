//! The API of earlier releases, under its old paths. It is that of the engine, and is left out of the documentation.
//!
//! Items are listed one by one, so that the engine can add and move others. Nothing is added to this list.

#![allow(missing_docs, reason = "left out of the documentation")]

pub use klamm_client_core::{
    Address, ApiRanges, AuthenticationFault, ClientFault, ClusterOptions, Compression, CompressionType,
    Connection, ConnectionOptions, ConsumerOptions, CoordinatorType, ErrorCode, HeaderRef, NoAddress, Node,
    OnUnreachable, PartitionLeader, ProducerOptions, Request, Rng, Role, Security, SecurityFault, SeededRng,
    Topic,
};

pub mod address {
    pub use klamm_client_core::address::{Address, NoAddress};
}

pub mod cluster {
    pub use klamm_client_core::cluster::{
        ByPartition, Cluster, ClusterOptions, CoordinatorType, Node, OnUnreachable, PartitionLeader, Role,
        Topic, TopicsByName,
    };
}

pub mod connection {
    pub use klamm_client_core::connection::{
        Connecting, Connection, ConnectionOptions, Connector, Transport,
    };
}

pub mod consumer {
    pub use klamm_client_core::consumer::{
        ConsumedRecord, Consumer, ConsumerOptions, Ends, Fetched, FoundOffset, IsolationLevel, OffsetReset,
        OffsetSpec, Progress, Read, ReadFault, StartAt, TimestampType, list_offsets,
    };
}

pub mod fault {
    pub use klamm_client_core::fault::{ClientFault, Unsupported, is_retriable};
}

pub mod group {
    pub use klamm_client_core::group::{
        Assignor, Committed, Extensions, GroupConsumer, GroupMetadata, GroupOptions, GroupProtocol, OnCommit,
        OnRebalance, Rebalance, RebalanceListener, RebalancingMember, Subscription,
    };

    pub mod assignor {
        pub use klamm_client_core::group::assignor::{
            Assignment, Assignor, Candidate, Layout, Member, Strategy, decode_assignment, without_transfers,
        };
    }

    pub mod commits {
        pub use klamm_client_core::group::commits::{Committed, GroupMetadata, commit, fetch};
    }

    pub mod consumer_protocol {
        pub use klamm_client_core::group::consumer_protocol::{
            Subscription, decode_assignment, encode_assignment,
        };
    }

    #[deprecated(note = "use `consumer_protocol`")]
    pub mod words {
        pub use super::consumer_protocol::*;
    }
}

pub mod partitioner {
    pub use klamm_client_core::producer::partitioner::{
        Partitioner, StickyPartition, choose_partition, murmur2, partition_by_crc32, partition_by_fnv1a,
        partition_for_key,
    };
}

pub mod producer {
    pub use klamm_client_core::producer::{
        Acks, Counters, Counts, Delivered, Deliveries, Delivery, NewRecord, OnDelivery, Operation,
        Partitioner, ProduceFault, Producer, ProducerOptions, RecordRef, State, TransactionFault,
    };
}

pub mod properties {
    pub use klamm_client_core::properties::{
        AdminSettings, ConsumerSettings, Effect, ProducerSettings, Properties, PropertiesFault,
        PropertiesNote, admin, consumer, effect, parse_properties, producer,
    };

    pub mod duration {
        pub use klamm_client_core::properties::duration::parse_millis;
    }
}

pub mod request {
    pub use klamm_client_core::connection::request::Request;
}

pub mod security {
    pub use klamm_client_core::security::{
        AuthenticationFault, Security, SecurityFault, TlsConnector, TlsOptions,
    };
    #[cfg(feature = "sasl")]
    pub use klamm_client_core::security::{Login, ScramHash};
}

pub mod versions {
    pub use klamm_client_core::connection::versions::ApiRanges;
}

/// The engine's cluster.
#[deprecated(note = "use `Config` with `KafkaProducer`, `KafkaConsumer` or `Admin`")]
pub type Cluster = klamm_client_core::Cluster;

/// The engine's consumer.
#[deprecated(note = "use `KafkaConsumer`")]
pub type Consumer = klamm_client_core::Consumer;

/// The engine's producer.
#[deprecated(note = "use `KafkaProducer`")]
pub type Producer = klamm_client_core::Producer;
