//! Why a record cannot be applied to an image.

use klamm_base::Uuid;

/// A record that contradicts the records before it. The log is damaged or was written by an incompatible version;
/// either way the image can no longer be trusted, and the node stops.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReplayFault {
    #[error("there is no topic with the id {topic_id}")]
    UnknownTopic { topic_id: Uuid },
    #[error("there is no topic {name}")]
    UnknownTopicName { name: String },
    #[error("the topic with the id {topic_id} has no partition {partition}")]
    UnknownPartition { topic_id: Uuid, partition: i32 },
    #[error("topic {name} is created twice, with the ids {existing} and {new}")]
    DuplicateTopic { name: String, existing: Uuid, new: Uuid },
    #[error("the topics {existing} and {new} have the same id {topic_id}")]
    DuplicateTopicId { topic_id: Uuid, existing: String, new: String },
    #[error("{directories} log directories for {replicas} replicas")]
    DirectoryCount { replicas: usize, directories: usize },
    #[error("broker {id} is not registered")]
    UnknownBroker { id: i32 },
    #[error("broker {id} is registered with epoch {registered}, not {epoch}")]
    BrokerEpoch { id: i32, epoch: i64, registered: i64 },
    #[error("controller {id} is not registered")]
    UnknownController { id: i32 },
    /// A feature or a level of it that this build does not know.
    #[error("level {level} of the feature {name} is not supported by this version")]
    FeatureLevel { name: String, level: i16 },
    #[error("the next producer id goes back from {current} to {next}")]
    ProducerIdsBackwards { current: i64, next: i64 },
    #[error("there is no access control entry with the id {id}")]
    UnknownAcl { id: Uuid },
    #[error("{field} cannot be {value}")]
    FieldValue { field: &'static str, value: i64 },
    #[error("the metadata transaction begun at offset {started_at} is still open")]
    TransactionInTransaction { started_at: i64 },
    #[error("there is no open metadata transaction")]
    NoTransaction,
    /// Begin, end and abort of transactions make no sense in a snapshot.
    #[error("a snapshot contains part of a metadata transaction")]
    TransactionInSnapshot,
    /// The batch does not begin where the one before it ended.
    #[error("a batch begins at offset {base_offset} instead of {expected}")]
    OffsetGap { expected: i64, base_offset: i64 },
}
