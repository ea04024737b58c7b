//! AlterReplicaLogDirs (key 34): moves replicas between the directories of one broker (KIP-113).

use klamm_base::Uuid;
use klamm_wire_derive::Message;

#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request = 34, versions = "1-2", flexible = "2+", listeners = "broker")]
pub struct AlterReplicaLogDirsRequest {
    pub dirs: Vec<AlterReplicaLogDir>,
    /// Set by `klamm stray`. Kafka skips the field.
    #[kafka(versions = "2+", tag = 19276, tagged = "2+")]
    pub klamm_stray: StrayChange,
}

/// What the broker must do with one `-stray` directory.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct StrayChange {
    /// [`DELETE_STRAY`] or [`RESTORE_STRAY`]; 0 for no change.
    pub action: i8,
    pub log_dir: String,
    pub name: String,
    /// The topic that gets the records of a restored directory. It may be created afterwards.
    pub topic_id: Uuid,
}

/// Removes the directory.
pub const DELETE_STRAY: i8 = 1;
/// Makes the directory the log of a partition that is empty, or does not exist yet.
pub const RESTORE_STRAY: i8 = 2;

#[derive(Clone, Debug, PartialEq, Message)]
pub struct AlterReplicaLogDir {
    #[kafka(key)]
    pub path: String,
    pub topics: Vec<AlterReplicaLogDirTopic>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct AlterReplicaLogDirTopic {
    #[kafka(key)]
    pub name: String,
    pub partitions: Vec<i32>,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response = 34, versions = "1-2", flexible = "2+")]
pub struct AlterReplicaLogDirsResponse {
    pub throttle_time_ms: i32,
    pub results: Vec<AlterReplicaLogDirTopicResult>,
    #[kafka(versions = "2+", tag = 19276, tagged = "2+")]
    pub klamm_stray: StrayOutcome,
}

/// The result of a [`StrayChange`].
#[derive(Clone, Debug, PartialEq, Message)]
pub struct StrayOutcome {
    /// False after an error, and from a broker that has skipped the change.
    pub is_done: bool,
    pub error_code: i16,
    #[kafka(nullable = "0+", default = null)]
    pub error_message: Option<String>,
    /// The end of a restored log, after its recovery.
    pub end_offset: i64,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct AlterReplicaLogDirTopicResult {
    pub topic_name: String,
    pub partitions: Vec<AlterReplicaLogDirPartitionResult>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct AlterReplicaLogDirPartitionResult {
    pub partition_index: i32,
    pub error_code: i16,
}
