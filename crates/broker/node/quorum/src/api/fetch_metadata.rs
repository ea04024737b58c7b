//! Fetch (key 1) on the controller's listener: a replica copies the metadata log (KIP-595). A request names exactly the
//! metadata partition.

use klamm_base::codec::Records;
use klamm_base::{ErrorCode, Uuid};
use klamm_log::FileSlice;
use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_node_host::waiting::gather::Gather;
use klamm_raft::{OffsetAndEpoch, ReplicaKey};
use klamm_wire::fetch::{
    EpochEndOffset, FetchPartition, FetchableTopicResponse, LeaderIdAndEpoch, NodeEndpoint, PartitionData,
    SnapshotId,
};
use klamm_wire::{ApiKey, FetchRequest, FetchResponse};

use crate::MetadataManager;
use crate::raft_client::copying::{Copied, CopyRequest, Next};
use crate::raft_client::metadata_log::METADATA_TOPIC;

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::Fetch,
    versions: 4..=18,
    owner: Owner::Node,
    listeners: Listeners::CONTROLLER,
    authorization: Authorization::Cluster(Operation::ClusterAction),
    cost: Cost::Request,
    handler: handler! {
        metadata, |context, request| handle(metadata, context, request).await,
        denied: |error| (refuse(error.error), None)
    },
};

/// First version with topic ids instead of names.
const TOPIC_IDS: i16 = 13;
/// First version with the replica id in `replica_state`.
const REPLICA_STATE: i16 = 15;
/// First version with the leader's address in the response.
const LEADER_ENDPOINT: i16 = 17;

/// Handles one request. The pipeline writes the returned slice into the records field of the response.
pub async fn handle(
    metadata: &MetadataManager,
    context: &RequestContext,
    request: FetchRequest,
) -> (FetchResponse, Option<FileSlice>) {
    let version = context.api_version;
    if request.cluster_id.as_ref().is_some_and(|id| *id != metadata.common.cluster_id) {
        metadata.common.refused_request(&context.connection, ErrorCode::InconsistentClusterId);
        return (refuse(ErrorCode::InconsistentClusterId), None);
    }
    let Some(asked) = metadata_partition(&request, version) else {
        return (refuse(ErrorCode::InvalidRequest), None);
    };
    let is_invalid = request.max_wait_ms < 0
        || asked.fetch_offset < 0
        || asked.last_fetched_epoch < 0
        || asked.last_fetched_epoch > asked.current_leader_epoch;
    if is_invalid {
        return respond(metadata, context, Err(ErrorCode::InvalidRequest));
    }
    let replica_id =
        if version >= REPLICA_STATE { request.replica_state.replica_id } else { request.replica_id };
    let copy = CopyRequest {
        replica: ReplicaKey::new(replica_id, asked.replica_directory_id),
        leader_epoch: asked.current_leader_epoch,
        end: OffsetAndEpoch { offset: asked.fetch_offset, epoch: asked.last_fetched_epoch },
        high_watermark: asked.high_watermark,
        max_bytes: request.max_bytes.max(0) as u32,
    };
    let gather = Gather::new(1);
    // Registered before the first read, so that records appended during the read also wake this request.
    metadata.raft.wake_at_progress(gather.clone());
    let copied = metadata.raft.copy(&copy, context.now);
    let must_wait =
        request.max_wait_ms > 0 && copied.as_ref().is_ok_and(|copied| !copied.must_respond(&copy));
    if !must_wait {
        return respond(metadata, context, copied);
    }
    let at = context.now.mono.plus_ms(request.max_wait_ms.into());
    let deadline = metadata.common.host.timers.arm(at, gather.clone());
    context.connection.begin_fetch_wait(gather.clone());
    gather.wait().await;
    drop(deadline);
    respond(metadata, context, metadata.raft.copy(&copy, context.now))
}

/// The metadata partition, if the request names no other one.
fn metadata_partition(request: &FetchRequest, version: i16) -> Option<&FetchPartition> {
    let [topic] = &request.topics[..] else { return None };
    let is_metadata = match version >= TOPIC_IDS {
        true => topic.topic_id == Uuid::METADATA_TOPIC_ID,
        false => topic.topic == METADATA_TOPIC,
    };
    match &topic.partitions[..] {
        [partition] if is_metadata && partition.partition == 0 => Some(partition),
        _ => None,
    }
}

fn refuse(error: ErrorCode) -> FetchResponse {
    FetchResponse { error_code: error.code(), ..FetchResponse::default() }
}

fn respond(
    metadata: &MetadataManager,
    context: &RequestContext,
    copied: Result<Copied, ErrorCode>,
) -> (FetchResponse, Option<FileSlice>) {
    let leader = metadata.raft.leader_for_responses();
    let mut partition = PartitionData {
        high_watermark: -1,
        current_leader: LeaderIdAndEpoch { leader_id: leader.id, leader_epoch: leader.epoch },
        aborted_transactions: Some(Vec::new()),
        records: Records::Gap(0),
        ..PartitionData::default()
    };
    let mut slice = None;
    match copied {
        Ok(copied) => {
            partition.high_watermark = copied.high_watermark;
            partition.log_start_offset = copied.log_start;
            match copied.next {
                Next::Records(records) => slice = records,
                Next::Truncate(OffsetAndEpoch { offset, epoch }) => {
                    partition.diverging_epoch = EpochEndOffset { epoch, end_offset: offset };
                }
                Next::Snapshot(id) => {
                    partition.snapshot_id = SnapshotId { end_offset: id.end_offset, epoch: id.epoch };
                }
            }
        }
        Err(error) => partition.error_code = error.code(),
    }
    partition.records = Records::Gap(slice.as_ref().map_or(0, |slice| slice.len));
    let endpoint = leader.endpoints.get(&*context.connection.listener);
    let endpoint = endpoint.filter(|_| context.api_version >= LEADER_ENDPOINT);
    let node_endpoints = endpoint.map(|endpoint| NodeEndpoint {
        node_id: leader.id,
        host: endpoint.host.clone(),
        port: endpoint.port.into(),
        rack: None,
    });
    let topic = FetchableTopicResponse {
        topic: METADATA_TOPIC.to_owned(),
        topic_id: Uuid::METADATA_TOPIC_ID,
        partitions: vec![partition],
    };
    let response = FetchResponse {
        responses: vec![topic],
        node_endpoints: node_endpoints.into_iter().collect(),
        ..FetchResponse::default()
    };
    (response, slice)
}
