//! Where leader epochs end in the leader's log, which shows whether it was truncated (KIP-320; Kafka:
//! `OffsetsForLeaderEpochClient`).

use std::collections::BTreeMap;

use klamm_base::{ErrorCode, TopicPartition};
use klamm_wire::offset_for_leader_epoch::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use klamm_wire::{ApiKey, OffsetForLeaderEpochRequest};

use crate::cluster::ByPartition;
use crate::{ClientFault, Connection};

/// Older versions need CLUSTER_ACTION, which consumers do not have (Kafka:
/// `OffsetsForLeaderEpochRequest.supportsTopicPermission`).
const FIRST_VERSION: i16 = 3;
const CONSUMER: i32 = -1;

/// The last epoch up to the requested one, and the offset after its last record; -1 when there is none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EpochEnd {
    pub leader_epoch: i32,
    pub end_offset: i64,
}

/// Epochs of one partition: that of its leader, and that of the last record read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Epochs {
    pub current: i32,
    pub last: i32,
}

/// Asks a leader. `None` for each partition when the broker is too old.
///
/// # Errors
/// [`ClientFault`]
pub async fn epoch_ends(
    connection: Connection,
    epochs: BTreeMap<TopicPartition, Epochs>,
) -> Result<ByPartition<Option<EpochEnd>>, ClientFault> {
    if connection.ranges().at_least(ApiKey::OffsetForLeaderEpoch, FIRST_VERSION).is_err() {
        return Ok(epochs.into_keys().map(|partition| (partition, Ok(None))).collect());
    }
    let mut topics: Vec<OffsetForLeaderTopic> = Vec::new();
    for (partition, epochs) in &epochs {
        let asked = OffsetForLeaderPartition {
            partition: partition.partition,
            current_leader_epoch: epochs.current,
            leader_epoch: epochs.last,
        };
        match topics.last_mut().filter(|last| *last.topic == *partition.topic) {
            Some(last) => last.partitions.push(asked),
            None => topics
                .push(OffsetForLeaderTopic { topic: partition.topic.to_string(), partitions: vec![asked] }),
        }
    }
    let response = connection.call(&OffsetForLeaderEpochRequest { replica_id: CONSUMER, topics }).await?;
    let mut ends = ByPartition::new();
    for topic in response.topics {
        for end in topic.partitions {
            let found = match ErrorCode::from_code(end.error_code) {
                ErrorCode::None => {
                    Ok(Some(EpochEnd { leader_epoch: end.leader_epoch, end_offset: end.end_offset }))
                }
                error => Err(ClientFault::refused(error)),
            };
            ends.insert(TopicPartition::new(topic.topic.as_str(), end.partition), found);
        }
    }
    Ok(ends)
}
