//! ReadShareGroupState (key 84): a partition leader loads the state of a share partition.

use klamm_base::Uuid;
use klamm_wire_derive::Message;

use super::state_extension::StateExtension;

#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request = 84, versions = "0", flexible = "0+", listeners = "broker")]
pub struct ReadShareGroupStateRequest {
    pub group_id: String,
    pub topics: Vec<ReadStateData>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct ReadStateData {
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
#[kafka(response = 84, versions = "0", flexible = "0+")]
pub struct ReadShareGroupStateResponse {
    pub results: Vec<ReadStateResult>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct ReadStateResult {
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
    pub start_offset: i64,
    pub state_batches: Vec<StateBatch>,
    #[kafka(tag = 19276, tagged = "0+")]
    pub klamm_extension: StateExtension,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct StateBatch {
    pub first_offset: i64,
    pub last_offset: i64,
    pub delivery_state: i8,
    pub delivery_count: i16,
}
