//! ReadShareGroupStateSummary (key 87): start offsets of share partitions, without the batches.

use klamm_base::Uuid;
use klamm_wire_derive::Message;

use super::state_extension::StateExtension;

#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request = 87, versions = "0-1", flexible = "0+", listeners = "broker")]
pub struct ReadShareGroupStateSummaryRequest {
    pub group_id: String,
    pub topics: Vec<ReadStateSummaryData>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct ReadStateSummaryData {
    pub topic_id: Uuid,
    pub partitions: Vec<PartitionData>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct PartitionData {
    pub partition: i32,
    pub leader_epoch: i32,
    /// Asks for a [`StateExtension`] in the response.
    #[kafka(tag = 19276, tagged = "0+")]
    pub klamm_extended: bool,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response = 87, versions = "0-1", flexible = "0+")]
pub struct ReadShareGroupStateSummaryResponse {
    pub results: Vec<ReadStateSummaryResult>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct ReadStateSummaryResult {
    pub topic_id: Uuid,
    pub partitions: Vec<PartitionResult>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct PartitionResult {
    pub partition: i32,
    pub error_code: i16,
    #[kafka(nullable = "0+", default = null)]
    pub error_message: Option<String>,
    pub state_epoch: i32,
    pub leader_epoch: i32,
    pub start_offset: i64,
    #[kafka(versions = "1+", default = -1, ignorable)]
    pub delivery_complete_count: i32,
    #[kafka(tag = 19276, tagged = "0+")]
    pub klamm_extension: StateExtension,
}
