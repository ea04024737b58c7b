//! RemoveRaftVoter (key 81), version 0: removes a controller from the voters of the quorum (KIP-853).

use klamm_base::ErrorCode;
use klamm_metadata::ApiError;
use klamm_raft::{ReplicaKey, VoterChange};
use klamm_wire::{ApiKey, RemoveRaftVoterRequest, RemoveRaftVoterResponse};

use super::add_raft_voter::check_leader;
use crate::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use crate::broker::MetadataManager;
use crate::broker::authorizer::Operation;
use crate::host::request::RequestContext;

pub const API: Api = Api {
    key: ApiKey::RemoveRaftVoter,
    versions: 0..=0,
    owner: Owner::Controller,
    listeners: Listeners::BOTH,
    authorization: Authorization::Cluster(Operation::Alter),
    cost: Cost::Cluster,
    handler: handler! {
        metadata, |context, request| answer(handle(metadata, context, &request).await),
        denied: |error| answer(Err(error))
    },
};

async fn handle(
    metadata: &MetadataManager,
    context: &RequestContext,
    request: &RemoveRaftVoterRequest,
) -> Result<(), ApiError> {
    check_leader(metadata, request.cluster_id.as_ref())?;
    let voter = ReplicaKey::new(request.voter_id, request.voter_directory_id);
    if voter.id < 0 || voter.directory_id.is_none() {
        let why = "Remove voter request didn't include a valid voter";
        return Err(ApiError::new(ErrorCode::InvalidRequest, why));
    }
    metadata.controller.change_voters(&VoterChange::Remove(voter), context.now).await
}

fn answer(removed: Result<(), ApiError>) -> RemoveRaftVoterResponse {
    let error = removed.err().unwrap_or_else(|| ApiError::bare(ErrorCode::None));
    RemoveRaftVoterResponse {
        error_code: error.error.code(),
        error_message: error.message,
        ..RemoveRaftVoterResponse::default()
    }
}
