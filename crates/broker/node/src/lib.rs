//! The broker without a network: requests come in as frames, answers go out as bytes with gaps for records.
//!
//! ```text
//! server, sim or test ──► Node::handle(connection, frame, now) ──► RequestOutcome
//!                         Node::advance(now), next_deadline()      time comes from outside
//!                         Node::write_turn(dir, now), sync_turn    the disk work, on the caller's thread
//! ```
//! Requests are futures without a runtime (ADR 0001). A waiting request is registered in the partition or log that
//! wakes it. No lock is held across an await, and two owners' locks are taken only in the order that the README of
//! `crates/broker` names.
//!
//! The first build does not optimise this crate. The functions that run for each request are `#[inline]`, so that they are
//! compiled in the server, which it does optimise (ADR 0012).
//!
//! Not here: tokio, sockets, threads, clocks, randomness (all of it comes as arguments), file access (crate `log`),
//! formats of messages (crate `wire`).
//!
//! This crate puts together the crates in its folder, which that README describes. Modules, highest first:
//! * [`node`] – the node: requests, time, disk work, stop
//! * `lifecycle` – start, registration, new metadata, periodic disk work
//! * [`api`] – the table of APIs, and the path of a request to its handler
//! * `broker` – the owners of state, side by side

pub mod api;
mod broker;
mod lifecycle;
mod node;

pub use klamm_audit::Audit;
pub use klamm_metadata::recovery::NewQuorum;
pub use klamm_metadata::{PROBE_TIMEOUT_MS, Probe, ProbeOutcome};
pub use klamm_node_admin::telemetry::state::{
    ClientIdentity, ClientSeries, Push, Sample, Series, TelemetryCounts, TelemetryMetrics,
};
pub use klamm_node_data::partitions::maintenance::compaction_queue::Compaction;
pub use klamm_node_data::partitions::remote::RemoteCounts;
pub use klamm_node_data::partitions::{FollowerMetrics, LogMetrics, TopicCounts};
pub use klamm_node_data::replication::isr_changes::IsrCounts;
pub use klamm_node_host::access::authorizer::{Authorizer, Operation, Resource, ResourceType};
pub use klamm_node_host::clock::WallClock;
pub use klamm_node_host::events::{CompactionEvent, LogEvent, MetadataEvent, Severity, StorageEvent};
pub use klamm_node_host::fault::{LoadFault, NodeFault, RegistrationFault, StartFault};
pub use klamm_node_host::health::{Failure, Function, GRACE_MS, Health, Level, Reporter};
pub use klamm_node_host::loggers::{LogLevel, Loggers, ROOT as ROOT_LOGGER};
pub use klamm_node_host::outcome::{CloseReason, RecordsGap, Reply, RequestOutcome};
pub use klamm_node_host::peer_faults::PeerFaults;
pub use klamm_node_host::peers::{
    Channel, FetcherCall, FetcherId, Outgoing, Peer, PeerFault, PeerResponse, Peers, Recipient, Traffic,
};
pub use klamm_node_host::request::{Connection, ListenerRole, OpenStream, Principal};
pub use klamm_node_host::sources::{
    SourceCall, SourceFault, SourceQueue, SourceRequest, SourceResponder, SourceResponse,
};
pub use klamm_node_host::store::{StoreCall, StoreQueue, StoreResponder};
pub use klamm_node_host::waiting::schema_lookups::{SchemaLookup, SchemaLookups};
pub use klamm_node_host::waiting::slow_work::{SlowWork, SlowWorkQueue};
pub use klamm_node_host::workers::{OneWorker, Workers};
pub use klamm_node_queues::shares::{ShareMetrics, SharesMetrics};
pub use klamm_node_quorum::raft_client::quorum::QuorumView;
pub use klamm_node_quorum::recovery::{MetadataCopy, RecoveryFault, RecoveryPlan, StoppedNode};
pub use klamm_node_tiering::metrics::{RemoteSums, RetentionUse, TieringMetrics};
pub use lifecycle::registration::Phase;
pub use node::{
    Background, BrokerMetrics, Cleaner, ClusterMetrics, Condition, DirectoryMetrics, Failover, GroupOffset,
    GroupsMetrics, Inspector, LoadTimes, Node, NodeMetrics, NodeOptions, Parallel, PartitionMetrics,
    PartitionName, RegistrationState, ReplicaSync, RestartStatus, RuntimeMetrics, ScrubCounts, Services,
    SessionMetrics, StopRisk, TopicMetrics, TransactionsMetrics,
};
