//! RemoveRaftVoter (key 81), version 0: removes a controller from the voters of the quorum (KIP-853).

use klamm_base::{ErrorCode, Mono};
use klamm_metadata::ApiError;
use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_raft::{ReplicaKey, VoterChange, VoterChangeFault};
use klamm_wire::{ApiKey, RemoveRaftVoterRequest, RemoveRaftVoterResponse};

use super::add_raft_voter::check_leader;
use crate::MetadataManager;

/// Maximum time to wait for the next fetches of the voters that remain. It is half the default timeout of a request.
const FETCH_WAIT_MS: i64 = 1_000;
const CHECK_INTERVAL_MS: i64 = 5;

pub static API: Api<MetadataManager> = Api {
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
    let change = VoterChange::Remove(voter);
    metadata.raft.check_change(&change)?;
    wait_for_remaining_voters(metadata, voter, context.now.mono).await?;
    metadata.controller.change_voters(&change, metadata.common.now()).await
}

/// Waits until a majority of the remaining voters has shown that it still runs. A removal takes effect at once, so
/// without them the quorum would lose its leader.
async fn wait_for_remaining_voters(
    metadata: &MetadataManager,
    voter: ReplicaKey,
    asked_at: Mono,
) -> Result<(), ApiError> {
    let deadline = asked_at.plus_ms(FETCH_WAIT_MS);
    metadata.raft.answer_waiting_fetches();
    loop {
        let has_time = metadata.common.now().mono < deadline;
        match metadata.raft.check_removal(voter, asked_at) {
            Err(VoterChangeFault::NoMajorityLeft { .. }) if has_time => {
                metadata.common.sleep(CHECK_INTERVAL_MS).await
            }
            checked => return checked.map_err(|fault| ApiError::new(fault.error(), fault.to_string())),
        }
    }
}

fn answer(removed: Result<(), ApiError>) -> RemoveRaftVoterResponse {
    let error = removed.err().unwrap_or_else(|| ApiError::bare(ErrorCode::None));
    RemoveRaftVoterResponse {
        error_code: error.error.code(),
        error_message: error.message,
        ..RemoveRaftVoterResponse::default()
    }
}
