//! FetchSnapshot (key 59), versions 0-1: a replica copies a part of a metadata snapshot (KIP-630).
//! Version 1 adds the replica's directory and the leader's address (KIP-853).

use klamm_base::ErrorCode;
use klamm_base::codec::Records;
use klamm_log::FileSlice;
use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_raft::ReplicaKey;
use klamm_wire::fetch_snapshot::request;
use klamm_wire::fetch_snapshot::response::{
    LeaderIdAndEpoch, NodeEndpoint, PartitionSnapshot, SnapshotId, TopicSnapshot,
};
use klamm_wire::{ApiKey, FetchSnapshotRequest, FetchSnapshotResponse};

use crate::MetadataManager;
use crate::raft_client::metadata_log::METADATA_TOPIC;

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::FetchSnapshot,
    versions: 0..=1,
    owner: Owner::Node,
    listeners: Listeners::CONTROLLER,
    authorization: Authorization::Cluster(Operation::ClusterAction),
    cost: Cost::Request,
    handler: handler! {
        metadata, |context, request| handle(metadata, context, &request),
        denied: |error| refuse(error.error)
    },
};

/// Handles one request. The pipeline writes the returned slice into the records field of the response.
pub fn handle(
    metadata: &MetadataManager,
    context: &RequestContext,
    request: &FetchSnapshotRequest,
) -> (FetchSnapshotResponse, Option<FileSlice>) {
    if request.cluster_id.as_ref().is_some_and(|id| *id != metadata.common.cluster_id) {
        return refuse(ErrorCode::InconsistentClusterId);
    }
    let [topic] = &request.topics[..] else { return refuse(ErrorCode::InvalidRequest) };
    let [asked] = &topic.partitions[..] else { return refuse(ErrorCode::InvalidRequest) };
    if topic.name != METADATA_TOPIC || asked.partition != 0 {
        let partition = PartitionSnapshot {
            index: asked.partition,
            error_code: ErrorCode::UnknownTopicOrPartition.code(),
            unaligned_records: Records::Gap(0),
            ..PartitionSnapshot::default()
        };
        return (of_partition(&topic.name, partition), None);
    }
    let request::SnapshotId { end_offset, epoch } = asked.snapshot_id;
    let id = klamm_log::SnapshotId { end_offset, epoch };
    let max_bytes = request.max_bytes.max(0) as u32;
    let replica = ReplicaKey::new(request.replica_id, asked.replica_directory_id);
    let leader_epoch = asked.current_leader_epoch;
    let piece =
        metadata.raft.snapshot_piece(replica, leader_epoch, id, asked.position, max_bytes, context.now);
    let leader = metadata.raft.leader_for_responses();
    let mut partition = PartitionSnapshot {
        current_leader: LeaderIdAndEpoch { leader_id: leader.id, leader_epoch: leader.epoch },
        unaligned_records: Records::Gap(0),
        ..PartitionSnapshot::default()
    };
    let mut slice = None;
    match piece {
        Ok((piece, size)) => {
            partition.snapshot_id = SnapshotId { end_offset, epoch };
            partition.size = size as i64;
            partition.position = asked.position;
            partition.unaligned_records = Records::Gap(piece.len);
            slice = Some(piece);
        }
        Err(error) => partition.error_code = error.code(),
    }
    let endpoint = leader.endpoints.get(&*context.connection.listener);
    let endpoint = endpoint.filter(|_| context.api_version >= 1);
    let node_endpoints = endpoint.map(|endpoint| NodeEndpoint {
        node_id: leader.id,
        host: endpoint.host.clone(),
        port: endpoint.port,
    });
    let response = of_partition(METADATA_TOPIC, partition);
    (FetchSnapshotResponse { node_endpoints: node_endpoints.into_iter().collect(), ..response }, slice)
}

fn refuse(error: ErrorCode) -> (FetchSnapshotResponse, Option<FileSlice>) {
    (FetchSnapshotResponse { error_code: error.code(), ..FetchSnapshotResponse::default() }, None)
}

fn of_partition(topic: &str, partition: PartitionSnapshot) -> FetchSnapshotResponse {
    let topic = TopicSnapshot { name: topic.to_owned(), partitions: vec![partition] };
    FetchSnapshotResponse { topics: vec![topic], ..FetchSnapshotResponse::default() }
}
