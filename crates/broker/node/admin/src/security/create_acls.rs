//! CreateAcls (key 30), versions 1-3: adds ACLs. The controller needs an authorizer; the broker's does not count.

use klamm_metadata::ApiError;
use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_node_quorum::MetadataManager;
use klamm_wire::create_acls::AclCreationResult;
use klamm_wire::{ApiKey, CreateAclsRequest, CreateAclsResponse};

use super::check_authorizer;

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::CreateAcls,
    versions: 1..=3,
    owner: Owner::Controller,
    listeners: Listeners::BOTH,
    authorization: Authorization::Cluster(Operation::Alter),
    cost: Cost::Cluster,
    handler: handler! {
        metadata, |context, request| handle(metadata, context, &request).await,
        denied: |error| refuse(&request, &error)
    },
};

pub async fn handle(
    metadata: &MetadataManager,
    context: &RequestContext,
    request: &CreateAclsRequest,
) -> CreateAclsResponse {
    if let Err(error) = check_authorizer(metadata) {
        return refuse(request, &error);
    }
    let decided =
        metadata.controller.decide(context.now, |controller, rng| controller.create_acls(request, rng));
    decided.await.unwrap_or_else(|error| refuse(request, &error))
}

fn refuse(request: &CreateAclsRequest, error: &ApiError) -> CreateAclsResponse {
    let refused =
        |_| AclCreationResult { error_code: error.error.code(), error_message: error.message.clone() };
    let results = request.creations.iter().map(refused).collect();
    CreateAclsResponse { results, ..CreateAclsResponse::default() }
}
