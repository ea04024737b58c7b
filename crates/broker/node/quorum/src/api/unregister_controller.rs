//! UnregisterController (key 94), version 0: removes the registration of a controller (KIP-1312).

use klamm_base::Mono;
use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_wire::{ApiKey, UnregisterControllerRequest, UnregisterControllerResponse};

use crate::MetadataManager;
use crate::controller::requests::ControllerRequest;

/// Time in which the last fetch of a stopped voter may still arrive.
const IN_FLIGHT_MS: i64 = 100;
const CHECK_INTERVAL_MS: i64 = 20;

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::UnregisterController,
    versions: 0..=0,
    owner: Owner::Controller,
    listeners: Listeners::BOTH,
    authorization: Authorization::Cluster(Operation::Alter),
    cost: Cost::Cluster,
    handler: handler! {
        metadata, |context, request| handle(metadata, &request, context.now.mono).await,
        denied: |error| UnregisterControllerRequest::refused(error)
    },
};

/// A voter may have been stopped just before the request. So the decision waits until the voter either fetches again or has
/// been silent for the fetch timeout.
async fn handle(
    metadata: &MetadataManager,
    request: &UnregisterControllerRequest,
    asked_at: Mono,
) -> UnregisterControllerResponse {
    let MetadataManager { common, raft, controller, .. } = metadata;
    let id = request.controller_id;
    while raft.is_running_voter(id, common.now().mono)
        && !raft.has_fetched_since(id, asked_at.plus_ms(IN_FLIGHT_MS))
    {
        common.sleep(CHECK_INTERVAL_MS).await;
    }
    controller.unregister_controller(request, common.now()).await
}
