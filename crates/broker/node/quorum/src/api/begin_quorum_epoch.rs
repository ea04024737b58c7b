//! BeginQuorumEpoch (key 53), versions 0-1: a new leader of the quorum notifies the voters (KIP-595).
//! Version 1 adds directory ids and addresses (KIP-853).

use klamm_base::ErrorCode;
use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::peers::Peer;
use klamm_node_host::request::RequestContext;
use klamm_raft::Event;
use klamm_wire::begin_quorum_epoch::request;
use klamm_wire::{ApiKey, BeginQuorumEpochRequest, BeginQuorumEpochResponse};

use super::quorum_epoch;
use crate::MetadataManager;
use crate::raft_client::metadata_log::METADATA_TOPIC;

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::BeginQuorumEpoch,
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
    request: &BeginQuorumEpochRequest,
) -> BeginQuorumEpochResponse {
    quorum_epoch::answer!(begin_quorum_epoch, BeginQuorumEpochResponse, metadata, context, request, |told| {
        take(metadata, context, request, told)
    })
}

fn take(
    metadata: &MetadataManager,
    context: &RequestContext,
    request: &BeginQuorumEpochRequest,
    told: &request::PartitionData,
) -> Result<(), ErrorCode> {
    let epoch = told.leader_epoch;
    let leader_id = told.leader_id;
    quorum_epoch::check(metadata, leader_id, epoch)?;
    let listener = metadata.common.static_settings.listeners.controller_names.first();
    if let Some(endpoint) = request.leader_endpoints.iter().find(|it| Some(&it.name) == listener) {
        let address = Peer { host: endpoint.host.clone(), port: endpoint.port };
        metadata.fetcher.lock().note_announced(epoch, address);
    }
    metadata.raft.told(Event::LeaderSeen { epoch, leader_id: Some(leader_id) }, context.now)?;
    match quorum_epoch::names_this_voter(metadata, request.voter_id, told.voter_directory_id) {
        true => Ok(()),
        false => Err(ErrorCode::InvalidVoterKey),
    }
}

fn refuse(error: ErrorCode) -> BeginQuorumEpochResponse {
    BeginQuorumEpochResponse { error_code: error.code(), ..BeginQuorumEpochResponse::default() }
}
