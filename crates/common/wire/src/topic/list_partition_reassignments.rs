//! ListPartitionReassignments (key 46): moves of partitions that are under way.

use klamm_wire_derive::Message;

#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request = 46, versions = "0", flexible = "0+", listeners = "broker, controller")]
pub struct ListPartitionReassignmentsRequest {
    #[kafka(default = 60000)]
    pub timeout_ms: i32,
    #[kafka(nullable = "0+", default = null)]
    pub topics: Option<Vec<ListPartitionReassignmentsTopics>>,
    /// Asks for the status of balancing. Kafka skips the field.
    #[kafka(tag = 19276, tagged = "0+")]
    pub klamm_balance: bool,
    /// Asks for the replicas of those partitions in `topics` that have no leader. Kafka skips the field.
    #[kafka(tag = 19277, tagged = "0+")]
    pub klamm_leaderless: bool,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct ListPartitionReassignmentsTopics {
    pub name: String,
    pub partition_indexes: Vec<i32>,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response = 46, versions = "0", flexible = "0+")]
pub struct ListPartitionReassignmentsResponse {
    pub throttle_time_ms: i32,
    pub error_code: i16,
    #[kafka(nullable = "0+")]
    pub error_message: Option<String>,
    pub topics: Vec<OngoingTopicReassignment>,
    #[kafka(tag = 19276, tagged = "0+")]
    pub klamm_balance: BalanceStatus,
    #[kafka(tag = 19277, tagged = "0+")]
    pub klamm_leaderless: Vec<LeaderlessPartition>,
}

/// What the active controller knows about a partition without a leader.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct LeaderlessPartition {
    pub topic: String,
    pub partition_index: i32,
    /// The broker that an unclean election would choose now; -1 if it would fail.
    pub unclean_leader: i32,
    pub replicas: Vec<LeaderlessReplica>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct LeaderlessReplica {
    pub broker_id: i32,
    /// It is eligible, or was the last leader and no replica is eligible.
    pub was_in_sync: bool,
    /// The end of its log; -1 if the broker is down or does not report it.
    pub end_offset: i64,
    /// The end of its log is incomplete, after a crash or because of damage.
    pub is_torn: bool,
    /// It lacks records that it had.
    pub has_loss: bool,
    /// It has other records than the broker that an unclean election would choose.
    #[kafka(tag = 0, tagged = "0+")]
    pub has_diverged: bool,
}

/// What the active controller does to balance the cluster.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct BalanceStatus {
    /// False for Kafka's controller, which does not send the field.
    pub is_supported: bool,
    /// The values of `klamm.balance.*` in the controller, with the stored state.
    pub settings: Vec<BalanceSetting>,
    /// Whether the last run was cancelled.
    pub was_cancelled: bool,
    /// The brokers that are being decommissioned.
    pub leaving: Vec<LeavingBroker>,
    /// Number of moves that have not started, and the bytes that they copy.
    pub queued_moves: i64,
    pub queued_bytes: i64,
    /// Why no move starts.
    #[kafka(nullable = "0+", default = null)]
    pub waiting: Option<String>,
    pub obstacle_count: i64,
    /// The first things that cannot move, with their reasons.
    pub obstacles: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct LeavingBroker {
    pub broker_id: i32,
    /// Number of partitions that name it.
    pub replicas: i64,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct BalanceSetting {
    pub name: String,
    pub value: String,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct OngoingTopicReassignment {
    pub name: String,
    pub partitions: Vec<OngoingPartitionReassignment>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct OngoingPartitionReassignment {
    pub partition_index: i32,
    pub replicas: Vec<i32>,
    pub adding_replicas: Vec<i32>,
    pub removing_replicas: Vec<i32>,
}
