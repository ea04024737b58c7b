//! DescribeShareGroupOffsets (key 90): start offsets of share groups, from v1 with the lag.

use klamm_base::Uuid;
use klamm_wire_derive::Message;

#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request = 90, versions = "0-1", flexible = "0+", listeners = "broker")]
pub struct DescribeShareGroupOffsetsRequest {
    pub groups: Vec<DescribeShareGroupOffsetsRequestGroup>,
    /// Asks Klamm's brokers for the counts of partitions; Kafka's skip the field. 1: the broker asks the leaders of the partitions. 2: it
    /// only returns the counts of the partitions that it leads.
    #[kafka(tag = 19276, tagged = "0+")]
    pub klamm_counts: i8,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct DescribeShareGroupOffsetsRequestGroup {
    pub group_id: String,
    #[kafka(nullable = "0+")]
    pub topics: Option<Vec<DescribeShareGroupOffsetsRequestTopic>>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct DescribeShareGroupOffsetsRequestTopic {
    pub topic_name: String,
    pub partitions: Vec<i32>,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response = 90, versions = "0-1", flexible = "0+")]
pub struct DescribeShareGroupOffsetsResponse {
    pub throttle_time_ms: i32,
    pub groups: Vec<DescribeShareGroupOffsetsResponseGroup>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct DescribeShareGroupOffsetsResponseGroup {
    pub group_id: String,
    pub topics: Vec<DescribeShareGroupOffsetsResponseTopic>,
    pub error_code: i16,
    #[kafka(nullable = "0+", default = null)]
    pub error_message: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct DescribeShareGroupOffsetsResponseTopic {
    pub topic_name: String,
    pub topic_id: Uuid,
    pub partitions: Vec<DescribeShareGroupOffsetsResponsePartition>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct DescribeShareGroupOffsetsResponsePartition {
    pub partition_index: i32,
    pub start_offset: i64,
    pub leader_epoch: i32,
    #[kafka(versions = "1+", default = -1, ignorable)]
    pub lag: i64,
    pub error_code: i16,
    #[kafka(nullable = "0+", default = null)]
    pub error_message: Option<String>,
    /// One entry if the request has `klamm_counts`, and the leader is a broker of Klamm that has loaded the share partition.
    #[kafka(tag = 19276, tagged = "0+")]
    pub klamm_counts: Vec<ShareRecordCounts>,
}

/// Records of a share partition as its leader knows them. Totals begin when the leader loads the share partition.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct ShareRecordCounts {
    /// Records that were read ahead and are not locked: they wait for their time, their key or a consumer.
    pub waiting: i64,
    pub locked: i64,
    /// Total of the records that were rejected or have reached the delivery limit.
    pub dead: i64,
    /// Total of the waiting records that retention or compaction has removed.
    pub expired: i64,
    /// Total of the records with an invalid header `klamm.deliver.at`.
    pub invalid_headers: i64,
    /// The limit that keeps later records from being delivered; empty if there is none.
    pub blocked_by: String,
    /// The oldest unfinished offset, if there is such a limit.
    #[kafka(default = -1)]
    pub blocked_offset: i64,
    /// The epoch of the state that the leader has counted. A reset begins a new one.
    pub state_epoch: i32,
}
