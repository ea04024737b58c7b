//! AlterUserScramCredentials (key 51), version 0: stores and deletes SCRAM credentials (KIP-554). They are for brokers
//! with SASL listeners, which this node does not have yet.

use klamm_metadata::ApiError;
use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_node_quorum::MetadataManager;
use klamm_wire::alter_user_scram_credentials::AlterUserScramCredentialsResult;
use klamm_wire::{AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, ApiKey};

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::AlterUserScramCredentials,
    versions: 0..=0,
    owner: Owner::Controller,
    listeners: Listeners::BOTH,
    authorization: Authorization::Cluster(Operation::Alter),
    cost: Cost::Cluster,
    handler: handler! {
        metadata, |context, request| handle(metadata, context, request).await,
        denied: |error| refuse(request, &error)
    },
};

pub async fn handle(
    metadata: &MetadataManager,
    context: &RequestContext,
    request: AlterUserScramCredentialsRequest,
) -> AlterUserScramCredentialsResponse {
    let decided = metadata
        .controller
        .decide(context.now, |controller, _| controller.alter_user_scram_credentials(&request));
    match decided.await {
        Ok(response) => response,
        Err(error) => refuse(request, &error),
    }
}

/// Responds with one error for all users (Kafka: `AlterUserScramCredentialsRequest.getErrorResponse`).
fn refuse(request: AlterUserScramCredentialsRequest, error: &ApiError) -> AlterUserScramCredentialsResponse {
    let names = request.deletions.into_iter().map(|deletion| deletion.name);
    let names = names.chain(request.upsertions.into_iter().map(|upsertion| upsertion.name));
    let refused = |user| AlterUserScramCredentialsResult {
        user,
        error_code: error.error.code(),
        error_message: error.message.clone(),
    };
    let results = names.map(refused).collect();
    AlterUserScramCredentialsResponse { results, ..AlterUserScramCredentialsResponse::default() }
}
