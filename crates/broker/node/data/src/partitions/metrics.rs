//! What a partition is at the moment, in numbers (Kafka: the gauges of `Partition` and `UnifiedLog`).

use klamm_replica::Role;

use super::Partition;
use super::counters::Counters;
use super::partition::log_offset;
use std::sync::atomic::{AtomicU64, Ordering};

/// The log of a partition and what this broker is to it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogMetrics {
    pub is_leader: bool,
    /// `None` when another broker does not lead.
    pub follower: Option<FollowerMetrics>,
    /// Its directory has failed.
    pub is_offline: bool,
    pub log_start: i64,
    pub log_end: i64,
    pub high_watermark: i64,
    pub last_stable: i64,
    pub size_bytes: u64,
    pub segments: usize,
    /// Number of producers that the log remembers.
    pub producers: usize,
    /// Timestamp of the last records in the oldest open transaction.
    pub oldest_transaction_ms: Option<i64>,
    /// Number of expired tombstones and transaction markers that compaction still keeps; see [`klamm_log::Postponed`].
    pub postponed_removals: u64,
    /// It is a compacted log with empty batches that Kafka's would not have, or the cleaner has not searched it yet.
    pub may_have_placeholders: bool,
    /// The topic's `min.insync.replicas`.
    pub min_insync_replicas: i32,
    /// Number of appends that wait in this partition.
    pub waiting_appends: usize,
    pub waiting_fetches: usize,
}

/// A follower's copy of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FollowerMetrics {
    /// Committed records of the leader that are missing here, as of its last response.
    pub lag: i64,
    /// Nothing is copied until the next leader epoch.
    pub has_stopped: bool,
}

/// Counters of a topic since the start (Kafka: `BrokerTopicMetrics`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TopicCounts {
    pub messages_in: u64,
    pub bytes_in: u64,
    pub bytes_out: u64,
    pub replication_bytes_in: u64,
    pub replication_bytes_out: u64,
    pub produce_requests: u64,
    pub fetch_requests: u64,
    pub failed_produce_requests: u64,
    pub failed_fetch_requests: u64,
}

impl TopicCounts {
    pub fn add(&mut self, other: &TopicCounts) {
        self.messages_in += other.messages_in;
        self.bytes_in += other.bytes_in;
        self.bytes_out += other.bytes_out;
        self.replication_bytes_in += other.replication_bytes_in;
        self.replication_bytes_out += other.replication_bytes_out;
        self.produce_requests += other.produce_requests;
        self.fetch_requests += other.fetch_requests;
        self.failed_produce_requests += other.failed_produce_requests;
        self.failed_fetch_requests += other.failed_fetch_requests;
    }
}

impl Counters {
    pub fn read(&self) -> TopicCounts {
        let read = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        TopicCounts {
            messages_in: read(&self.messages_in),
            bytes_in: read(&self.bytes_in),
            bytes_out: read(&self.bytes_out),
            replication_bytes_in: read(&self.replication_bytes_in),
            replication_bytes_out: read(&self.replication_bytes_out),
            produce_requests: read(&self.produce_requests),
            fetch_requests: read(&self.fetch_requests),
            failed_produce_requests: read(&self.failed_produce_requests),
            failed_fetch_requests: read(&self.failed_fetch_requests),
        }
    }
}

impl Partition {
    pub fn metrics(&self) -> LogMetrics {
        let min_insync_replicas = self.config().min_insync_replicas;
        let state = self.lock();
        let ends = state.log.ends();
        let high_watermark = state.replica.high_watermark();
        let (waiting_appends, waiting_fetches) = state.replica.waiting();
        let follower = match state.replica.role() {
            Role::Follower(follower) => Some(FollowerMetrics {
                lag: follower.leader_high_watermark().map_or(0, |end| (end - ends.assigned.offset).max(0)),
                has_stopped: follower.has_stopped(),
            }),
            Role::NoRole | Role::Leader(_) | Role::Offline => None,
        };
        LogMetrics {
            is_leader: matches!(state.replica.role(), Role::Leader(_)),
            follower,
            is_offline: matches!(state.replica.role(), Role::Offline),
            log_start: ends.log_start,
            log_end: ends.written.offset,
            high_watermark: high_watermark.offset,
            last_stable: state.log.last_stable_offset(log_offset(high_watermark)).offset,
            size_bytes: state.log.size_in_bytes(),
            segments: state.log.segment_base_offsets().count(),
            producers: state.log.producers().len(),
            oldest_transaction_ms: state.log.oldest_transaction_ms(),
            postponed_removals: if state.log.config().compact { state.log.postponed().count } else { 0 },
            may_have_placeholders: state.may_have_placeholders(),
            min_insync_replicas,
            waiting_appends,
            waiting_fetches,
        }
    }
}
