//! BrokerHeartbeat (key 63): a broker is alive, and learns whether it is fenced or may stop. v1 reports
//! failed directories, v2 cordoned ones.

use klamm_base::Uuid;
use klamm_wire_derive::Message;

#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request = 63, versions = "0-2", flexible = "0+", listeners = "controller")]
pub struct BrokerHeartbeatRequest {
    pub broker_id: i32,
    #[kafka(default = -1)]
    pub broker_epoch: i64,
    pub current_metadata_offset: i64,
    pub want_fence: bool,
    pub want_shut_down: bool,
    #[kafka(tag = 0, tagged = "1+")]
    pub offline_log_dirs: Vec<Uuid>,
    #[kafka(nullable = "2+", default = null, tag = 1, tagged = "2+")]
    pub cordoned_log_dirs: Option<Vec<Uuid>>,
    /// The logs of partitions without a leader. Only Klamm's brokers send the field, and Kafka's controller skips it.
    #[kafka(nullable = "0+", default = null, tag = 19276, tagged = "0+")]
    pub klamm_logs: Option<Vec<LogReport>>,
    /// At most one part of a report, if a controller of Klamm has asked for it.
    #[kafka(tag = 19277, tagged = "0+")]
    pub klamm_usage: Vec<UsageReport>,
}

/// A part of the sizes of a broker's replicas.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct UsageReport {
    /// The parts of a report are numbered from 0.
    pub part: i32,
    pub is_last: bool,
    pub topics: Vec<TopicUsage>,
    /// In the last part: the log directories that may get replicas.
    pub disks: Vec<DiskUsage>,
    /// In the last part: the number of replicas that balancing has to move between the log directories.
    pub directory_moves: i32,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct TopicUsage {
    pub topic_id: Uuid,
    pub partitions: Vec<i32>,
    /// The bytes of each of `partitions`.
    pub sizes: Vec<i64>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct DiskUsage {
    pub total_bytes: i64,
    pub usable_bytes: i64,
}

/// The log of a replica, while its partition has no leader.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct LogReport {
    pub topic_id: Uuid,
    pub partition: i32,
    /// The partition's leader epoch. In a later one, the log may have changed.
    pub leader_epoch: i32,
    /// Leader epoch of the last record; -1 without one.
    pub last_epoch: i32,
    pub end_offset: i64,
    /// Leader epoch of the record before `last_epoch_start`; -1 without one.
    pub prior_epoch: i32,
    /// Offset of the first record of `last_epoch`.
    pub last_epoch_start: i64,
    /// A `LogState` of `klamm-metadata`.
    pub state: i8,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response = 63, versions = "0-2", flexible = "0+")]
pub struct BrokerHeartbeatResponse {
    pub throttle_time_ms: i32,
    pub error_code: i16,
    pub is_caught_up: bool,
    #[kafka(default = true)]
    pub is_fenced: bool,
    pub should_shut_down: bool,
    /// Only between nodes of Klamm.
    #[kafka(tag = 19276, tagged = "0+")]
    pub klamm_balance: BalanceRequest,
}

/// What the controller asks of a broker while it balances the cluster.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct BalanceRequest {
    pub report_usage: bool,
    pub even_out_directories: bool,
}
