//! The targets, one file per family of readers.
//!
//! - [`messages`]: requests, responses, records of all logs as messages
//! - [`records`]: record sets of produce requests and segments; [`compression`]: streams of each codec
//! - [`metadata`]: the metadata log, its snapshots and control records
//! - [`groups`]: `__consumer_offsets`, with `consumer_groups` and `streams_groups`; [`transactions`]: `__transaction_state`
//! - [`logs`]: directories of partitions; [`files`]: the small files of a log directory
//! - [`remote`]: records and objects of tiered storage; [`backups`]: the objects of a backup
//! - [`links`]: the stored state of links, and what they copy
//! - [`properties`]: settings of all kinds; [`patterns`]: regular expressions of clients
//! - [`words`]: what tools read of command lines and files, Java's texts, and networks of ACLs
//! - [`http`]: the server, the client, and the responses of object stores
//! - [`sasl`]: tokens of SASL, OAuth tokens and keys, JAAS, rules for principals
//! - [`certificates`]: X.509 certificates of TLS, with `stores` and `revocation_lists`
//! - [`protobuf`]: Protobuf schemas and their records
//! - [`schemas`]: Avro and JSON Schema, with their records
//! - [`registry`]: requests and records of the Schema Registry
//! - [`connect`]: Kafka Connect with its converters and connectors; [`clients`]: the client and Streams
//! - [`mysql`]: packets, the binary log and DDL of MySQL and MariaDB
//! - [`telemetry`]: metrics that clients push
//! - [`node`]: a whole node, and frames to it

pub mod backups;
pub mod certificates;
pub mod clients;
pub mod compression;
pub mod connect;
pub mod files;
pub mod groups;
pub mod http;
pub mod links;
pub mod logs;
pub mod messages;
pub mod metadata;
pub mod mysql;
pub mod node;
pub mod patterns;
pub mod properties;
pub mod protobuf;
pub mod records;
pub mod registry;
pub mod remote;
pub mod sasl;
pub mod schemas;
pub mod telemetry;
#[cfg(test)]
mod tests;
pub mod transactions;
pub mod words;

use crate::Target;

/// Every target; the order is that of a run over all.
pub const ALL: &[Target] = &[
    messages::REQUESTS_TARGET,
    messages::RESPONSES_TARGET,
    messages::LOG_MESSAGES_TARGET,
    records::TARGET,
    records::PACKED_TARGET,
    compression::TARGET,
    metadata::TARGET,
    metadata::FILE_TARGET,
    groups::TARGET,
    transactions::TARGET,
    files::TARGET,
    logs::TARGET,
    remote::TARGET,
    backups::TARGET,
    links::TARGET,
    properties::TARGET,
    patterns::TARGET,
    words::TARGET,
    http::TARGET,
    sasl::TARGET,
    sasl::JWT_TARGET,
    sasl::JAAS_TARGET,
    certificates::TARGET,
    protobuf::TARGET,
    schemas::TARGET,
    registry::TARGET,
    connect::TARGET,
    connect::CONVERTERS_TARGET,
    connect::POSTGRES_TARGET,
    mysql::TARGET,
    clients::TARGET,
    telemetry::TARGET,
    node::TARGET,
];
