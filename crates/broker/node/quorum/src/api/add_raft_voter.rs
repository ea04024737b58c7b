//! AddRaftVoter (key 80), versions 0-1: gives a controller a vote in the quorum (KIP-853).
//!
//! | version | adds |
//! |---|---|
//! | 1 | the response may leave before the commit (KIP-1186) |
//!
//! The new voter must support the finalized `kraft.version`, which its ApiVersions response shows, and must have copied the
//! log: otherwise nothing could be committed until it has.

use klamm_base::ErrorCode;
use klamm_metadata::ApiError;
use klamm_metadata::feature::KRAFT_VERSION;
use klamm_node_host::Common;
use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::peers::{Channel, Peer};
use klamm_node_host::request::RequestContext;
use klamm_raft::{KRAFT_VERSION_0, KRAFT_VERSION_1, ReplicaKey, VoterChange, VoterEndpoint, VoterNode};
use klamm_wire::{AddRaftVoterRequest, AddRaftVoterResponse, ApiKey, ApiVersionsRequest};

use super::quorum_epoch::is_own_cluster;
use crate::MetadataManager;

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::AddRaftVoter,
    versions: 0..=1,
    owner: Owner::Controller,
    listeners: Listeners::BOTH,
    authorization: Authorization::Cluster(Operation::Alter),
    cost: Cost::Cluster,
    handler: handler! {
        metadata, |context, request| answer(handle(metadata, context, request).await),
        denied: |error| answer(Err(error))
    },
};

/// Checks that a request names this cluster, and that this node leads the quorum.
///
/// # Errors
/// INCONSISTENT_CLUSTER_ID, NOT_LEADER_OR_FOLLOWER
pub fn check_leader(metadata: &MetadataManager, cluster_id: Option<&String>) -> Result<(), ApiError> {
    if !is_own_cluster(&metadata.common, cluster_id) {
        let asked = cluster_id.map_or("null", String::as_str);
        let own = &metadata.common.cluster_id;
        let why = format!("The given id \"{asked}\" doesn't match the cluster id \"{own}\"");
        return Err(ApiError::new(ErrorCode::InconsistentClusterId, why));
    }
    match metadata.raft.leader().id == metadata.common.node_id {
        true => Ok(()),
        false => Err(ApiError::bare(ErrorCode::NotLeaderOrFollower)),
    }
}

async fn handle(
    metadata: &MetadataManager,
    context: &RequestContext,
    request: AddRaftVoterRequest,
) -> Result<(), ApiError> {
    check_leader(metadata, request.cluster_id.as_ref())?;
    let key = ReplicaKey::new(request.voter_id, request.voter_directory_id);
    if key.id < 0 || key.directory_id.is_none() {
        let why = "Add voter request didn't include a valid voter";
        return Err(ApiError::new(ErrorCode::InvalidRequest, why));
    }
    let listeners = request.listeners.into_iter();
    let endpoint = |host, port| VoterEndpoint { host, port };
    let mut node = VoterNode {
        key,
        listeners: listeners.map(|it| (it.name, endpoint(it.host, it.port))).collect(),
        // Until it is asked.
        supported_kraft_versions: (KRAFT_VERSION_0, KRAFT_VERSION_1),
    };
    let settings = metadata.common.settings();
    let listener = settings.listeners.controller_names.first().map_or("", String::as_str);
    let Some(VoterEndpoint { host, port }) = node.listeners.get(listener).cloned() else {
        let why =
            format!("Add voter request didn't include the endpoint for the default listener {listener}");
        return Err(ApiError::new(ErrorCode::InvalidRequest, why));
    };
    metadata.raft.check_change(&VoterChange::Add(node.clone()))?;
    let timeout_ms = settings.quorum.request_timeout_ms.unsigned_abs();
    node.supported_kraft_versions = supported(&metadata.common, Peer { host, port }, timeout_ms).await?;
    let change = VoterChange::Add(node);
    metadata.raft.check_change(&change)?;
    if !metadata.raft.is_caught_up(key, context.now) {
        let why = format!("Aborted add voter operation for {key} since it is lagging behind");
        return Err(ApiError::new(ErrorCode::RequestTimedOut, why));
    }
    let added = metadata.controller.change_voters(&change, context.now);
    if request.ack_when_committed { added.await } else { added.refusal() }
}

/// The range of `kraft.version` that a controller supports.
async fn supported(common: &Common, to: Peer, timeout_ms: u32) -> Result<(i16, i16), ApiError> {
    let request = ApiVersionsRequest {
        client_software_name: "klamm".to_owned(),
        client_software_version: env!("CARGO_PKG_VERSION").to_owned(),
        ..ApiVersionsRequest::default()
    };
    let response = common.host.peers.call(to, Channel::Quorum, timeout_ms, request).await;
    let error =
        response.as_ref().map_or(ErrorCode::BrokerNotAvailable, |it| ErrorCode::from_code(it.error_code));
    let Some(response) = response.ok().filter(|_| error.is_none()) else {
        let why =
            format!("Aborted add voter operation for since API_VERSIONS returned an error {}", error.name());
        return Err(ApiError::new(ErrorCode::RequestTimedOut, why));
    };
    let range = response.supported_features.iter().find(|feature| feature.name == KRAFT_VERSION.name);
    Ok(range.map_or((KRAFT_VERSION_0, KRAFT_VERSION_0), |range| (range.min_version, range.max_version)))
}

fn answer(added: Result<(), ApiError>) -> AddRaftVoterResponse {
    let error = added.err().unwrap_or_else(|| ApiError::bare(ErrorCode::None));
    AddRaftVoterResponse {
        error_code: error.error.code(),
        error_message: error.message,
        ..AddRaftVoterResponse::default()
    }
}
