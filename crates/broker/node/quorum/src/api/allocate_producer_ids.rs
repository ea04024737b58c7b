//! AllocateProducerIds (key 67), version 0: allocates a block of producer ids for a broker (KIP-730). The broker of the
//! controller's node gets its blocks without a connection.

use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_wire::{AllocateProducerIdsRequest, ApiKey};

use crate::MetadataManager;
use crate::controller::requests::ControllerRequest;

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::AllocateProducerIds,
    versions: 0..=0,
    owner: Owner::Controller,
    listeners: Listeners::CONTROLLER,
    authorization: Authorization::Cluster(Operation::ClusterAction),
    cost: Cost::ClusterForNode,
    handler: handler! {
        metadata, |context, request| metadata.controller.answer::<AllocateProducerIdsRequest>(&request, context.now).await,
        denied: |error| AllocateProducerIdsRequest::refused(error)
    },
};
