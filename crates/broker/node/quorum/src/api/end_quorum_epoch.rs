//! EndQuorumEpoch (key 54), versions 0-1: the leader of the quorum notifies the voters that it resigns, and which voter
//! should lead next (KIP-595). Version 1 adds directory ids and addresses (KIP-853).

use klamm_base::ErrorCode;
use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_raft::Event;
use klamm_wire::end_quorum_epoch::request;
use klamm_wire::{ApiKey, EndQuorumEpochRequest, EndQuorumEpochResponse};

use super::quorum_epoch;
use crate::MetadataManager;
use crate::raft_client::metadata_log::METADATA_TOPIC;

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::EndQuorumEpoch,
    versions: 0..=1,
    owner: Owner::Node,
    listeners: Listeners::CONTROLLER,
    authorization: Authorization::Cluster(Operation::ClusterAction),
    cost: Cost::ClusterForNode,
    handler: handler! {
        metadata, |context, request| handle(metadata, context, &request),
        denied: |error| refuse(error.error)
    },
};

fn handle(
    metadata: &MetadataManager,
    context: &RequestContext,
    request: &EndQuorumEpochRequest,
) -> EndQuorumEpochResponse {
    quorum_epoch::answer!(end_quorum_epoch, EndQuorumEpochResponse, metadata, context, request, |told| take(
        metadata, context, told
    ))
}

fn take(
    metadata: &MetadataManager,
    context: &RequestContext,
    told: &request::PartitionData,
) -> Result<(), ErrorCode> {
    let epoch = told.leader_epoch;
    let leader_id = told.leader_id;
    quorum_epoch::check(metadata, leader_id, epoch)?;
    metadata.raft.told(Event::LeaderSeen { epoch, leader_id: Some(leader_id) }, context.now)?;
    // Version 0 names the voters by their ids alone.
    let candidates = match context.api_version {
        0 => told.preferred_successors.clone(),
        _ => told.preferred_candidates.iter().map(|candidate| candidate.candidate_id).collect(),
    };
    let successors = candidates.len();
    let rank = candidates.iter().position(|id| *id == metadata.common.node_id).unwrap_or(successors);
    metadata.raft.told(Event::LeaderResigned { epoch, leader_id, rank, successors }, context.now)
}

fn refuse(error: ErrorCode) -> EndQuorumEpochResponse {
    EndQuorumEpochResponse { error_code: error.code(), ..EndQuorumEpochResponse::default() }
}
