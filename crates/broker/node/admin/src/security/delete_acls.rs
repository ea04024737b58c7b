//! DeleteAcls (key 31), versions 1-3: removes the ACLs that filters select. The controller needs an authorizer; the
//! broker's does not count.

use klamm_metadata::ApiError;
use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_node_quorum::MetadataManager;
use klamm_wire::delete_acls::DeleteAclsFilterResult;
use klamm_wire::{ApiKey, DeleteAclsRequest, DeleteAclsResponse};

use super::check_authorizer;

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::DeleteAcls,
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
    request: &DeleteAclsRequest,
) -> DeleteAclsResponse {
    if let Err(error) = check_authorizer(metadata) {
        return refuse(request, &error);
    }
    let decided = metadata.controller.decide(context.now, |controller, _| controller.delete_acls(request));
    decided.await.unwrap_or_else(|error| refuse(request, &error))
}

fn refuse(request: &DeleteAclsRequest, error: &ApiError) -> DeleteAclsResponse {
    let refused = |_| DeleteAclsFilterResult {
        error_code: error.error.code(),
        error_message: error.message.clone(),
        ..DeleteAclsFilterResult::default()
    };
    let filter_results = request.filters.iter().map(refused).collect();
    DeleteAclsResponse { filter_results, ..DeleteAclsResponse::default() }
}
