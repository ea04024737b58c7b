//! UpdateRaftVoter (key 82), version 0: a voter sends the leader its addresses, and the `kraft.version` that it supports
//! (KIP-853).

use klamm_base::ErrorCode;
use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_raft::{ReplicaKey, VoterChange, VoterEndpoint, VoterNode};
use klamm_wire::update_raft_voter::CurrentLeader;
use klamm_wire::{ApiKey, UpdateRaftVoterRequest, UpdateRaftVoterResponse};

use super::quorum_epoch::{check, endpoint_of, is_own_cluster};
use crate::MetadataManager;

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::UpdateRaftVoter,
    versions: 0..=0,
    owner: Owner::Controller,
    listeners: Listeners::CONTROLLER,
    authorization: Authorization::Cluster(Operation::ClusterAction),
    cost: Cost::ClusterForNode,
    handler: handler! {
        metadata, |context, request| {
            let updated = update(metadata, context, request);
            answer(metadata, context, updated.err().unwrap_or(ErrorCode::None))
        },
        denied: |error| UpdateRaftVoterResponse { error_code: error.error.code(), ..Default::default() }
    },
};

fn update(
    metadata: &MetadataManager,
    context: &RequestContext,
    request: UpdateRaftVoterRequest,
) -> Result<(), ErrorCode> {
    if !is_own_cluster(&metadata.common, request.cluster_id.as_ref()) {
        return Err(ErrorCode::InconsistentClusterId);
    }
    let leader = metadata.raft.leader();
    check(metadata, request.voter_id, request.current_leader_epoch)?;
    if request.current_leader_epoch > leader.epoch {
        return Err(ErrorCode::UnknownLeaderEpoch);
    }
    if leader.id != metadata.common.node_id {
        return Err(ErrorCode::NotLeaderOrFollower);
    }
    let versions = request.k_raft_version_feature;
    let min = versions.min_supported_version;
    let max = versions.max_supported_version;
    let listeners = request.listeners.into_iter();
    let node = VoterNode {
        key: ReplicaKey::new(request.voter_id, request.voter_directory_id),
        listeners: listeners.map(|it| (it.name, VoterEndpoint { host: it.host, port: it.port })).collect(),
        supported_kraft_versions: (min, max),
    };
    let settings = metadata.common.settings();
    let listener = settings.listeners.controller_names.first();
    let has_listener = listener.is_some_and(|listener| node.listeners.contains_key(listener));
    if node.key.directory_id.is_none() || !has_listener || min < 0 || max < min {
        return Err(ErrorCode::InvalidRequest);
    }
    let updated = metadata.controller.change_voters(&VoterChange::Update(node), context.now);
    updated.refusal().map_err(|error| error.error)
}

fn answer(metadata: &MetadataManager, context: &RequestContext, error: ErrorCode) -> UpdateRaftVoterResponse {
    let leader = metadata.raft.leader_for_responses();
    let (_, host, port) = endpoint_of(&leader, context, 0).unwrap_or_default();
    let current_leader =
        CurrentLeader { leader_id: leader.id, leader_epoch: leader.epoch, host, port: port.into() };
    UpdateRaftVoterResponse { error_code: error.code(), current_leader, ..UpdateRaftVoterResponse::default() }
}
