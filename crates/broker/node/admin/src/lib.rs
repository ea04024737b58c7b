//! The requests with which clients and operators inspect and administer a cluster, unless the active controller alone
//! decides them. No record passes through this crate.
//!
//! * [`cluster`] – answered from the image: Metadata, DescribeCluster, DescribeTopicPartitions
//! * [`config`] – settings and quotas: DescribeConfigs, IncrementalAlterConfigs, DescribeClientQuotas ...
//! * [`partition`] – replicas and log directories: DeleteRecords, DescribeProducers, DescribeLogDirs ...
//! * [`security`] – ACLs, tokens and users: DescribeAcls, AlterUserScramCredentials ...
//! * [`telemetry`] – metrics of clients: GetTelemetrySubscriptions, PushTelemetry

pub mod cluster;
pub mod config;
pub mod partition;
pub mod security;
pub mod telemetry;
