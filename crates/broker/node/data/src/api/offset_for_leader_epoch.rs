//! OffsetForLeaderEpoch (key 23), versions 2-4: the end offset of an epoch, so that clients detect truncation (KIP-320).
//!
//! | version | adds |
//! |---|---|
//! | 3 | replica id |
//! | 4 | flexible |

use klamm_base::ErrorCode;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_wire::offset_for_leader_epoch::{
    EpochEndOffset, OffsetForLeaderPartition, OffsetForLeaderTopicResult,
};
use klamm_wire::{ApiKey, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse};

use crate::ReplicaManager;

pub static API: Api<ReplicaManager> = Api {
    key: ApiKey::OffsetForLeaderEpoch,
    versions: 2..=4,
    owner: Owner::PartitionLeader,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[
        (Operation::ClusterAction, ResourceType::Cluster),
        (Operation::Describe, ResourceType::Topic),
    ]),
    cost: Cost::Request,
    handler: handler!(replicas, |context, request| handle(replicas, context, request)),
};

/// Replicas have the right to the cluster, consumers the right to the topic.
pub fn handle(
    replicas: &ReplicaManager,
    context: &RequestContext,
    request: OffsetForLeaderEpochRequest,
) -> OffsetForLeaderEpochResponse {
    let rights = replicas.common.rights(context);
    let is_replica = rights.quiet().allow(Operation::ClusterAction, Resource::Cluster);
    let topics = request.topics.into_iter().map(|topic| {
        let allowed = match is_replica {
            true => Ok(()),
            false => rights.check(Operation::Describe, Resource::Topic(&topic.topic)),
        };
        let response = |asked| {
            let allowed = allowed.map_err(ErrorCode::from);
            answer(asked, allowed.and_then(|()| find(replicas, &topic.topic, asked)))
        };
        let partitions = topic.partitions.iter().map(response).collect();
        OffsetForLeaderTopicResult { topic: topic.topic, partitions }
    });
    OffsetForLeaderEpochResponse { topics: topics.collect(), ..OffsetForLeaderEpochResponse::default() }
}

/// The epoch and its end offset.
fn find(
    replicas: &ReplicaManager,
    topic: &str,
    asked: &OffsetForLeaderPartition,
) -> Result<(i32, i64), ErrorCode> {
    match replicas.partitions.by_name(topic, asked.partition) {
        Some(partition) => partition.end_offset_for_epoch(asked.current_leader_epoch, asked.leader_epoch),
        None => Err(replicas.common.image.get().error_of_missing(None, topic, asked.partition)),
    }
}

fn answer(asked: &OffsetForLeaderPartition, found: Result<(i32, i64), ErrorCode>) -> EpochEndOffset {
    let (error, (leader_epoch, end_offset)) = match found {
        Ok(found) => (ErrorCode::None, found),
        Err(error) => (error, (-1, -1)),
    };
    EpochEndOffset { error_code: error.code(), partition: asked.partition, leader_epoch, end_offset }
}
