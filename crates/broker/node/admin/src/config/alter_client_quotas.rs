//! AlterClientQuotas (key 49), versions 0-1: sets and removes quotas of users, client ids and addresses.

use klamm_metadata::ApiError;
use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_node_quorum::MetadataManager;
use klamm_wire::alter_client_quotas::request;
use klamm_wire::alter_client_quotas::response::{EntityData, EntryData};
use klamm_wire::{AlterClientQuotasRequest, AlterClientQuotasResponse, ApiKey};

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::AlterClientQuotas,
    versions: 0..=1,
    owner: Owner::Controller,
    listeners: Listeners::BOTH,
    authorization: Authorization::Cluster(Operation::AlterConfigs),
    cost: Cost::Cluster,
    handler: handler! {
        metadata, |context, request| handle(metadata, context, request).await,
        denied: |error| refuse(request, &error)
    },
};

pub async fn handle(
    metadata: &MetadataManager,
    context: &RequestContext,
    request: AlterClientQuotasRequest,
) -> AlterClientQuotasResponse {
    let decided =
        metadata.controller.decide(context.now, |controller, _| controller.alter_client_quotas(&request));
    match decided.await {
        Ok(response) => response,
        Err(error) => refuse(request, &error),
    }
}

/// The same error for every entity (Kafka: `AlterClientQuotasRequest.getErrorResponse`).
fn refuse(request: AlterClientQuotasRequest, error: &ApiError) -> AlterClientQuotasResponse {
    let part = |part: request::EntityData| EntityData {
        entity_type: part.entity_type,
        entity_name: part.entity_name,
    };
    let entries = request.entries.into_iter().map(|entry| EntryData {
        error_code: error.error.code(),
        error_message: error.message.clone(),
        entity: entry.entity.into_iter().map(part).collect(),
    });
    AlterClientQuotasResponse { entries: entries.collect(), ..AlterClientQuotasResponse::default() }
}
