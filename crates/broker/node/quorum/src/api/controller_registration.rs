//! ControllerRegistration (key 70), version 0: registers the listeners and features of a controller (KIP-919).

use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_wire::{ApiKey, ControllerRegistrationRequest};

use crate::MetadataManager;
use crate::controller::requests::ControllerRequest;

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::ControllerRegistration,
    versions: 0..=0,
    owner: Owner::Controller,
    listeners: Listeners::CONTROLLER,
    authorization: Authorization::Cluster(Operation::ClusterAction),
    cost: Cost::ClusterForNode,
    handler: handler! {
        metadata, |context, request| metadata.controller.answer::<ControllerRegistrationRequest>(&request, context.now).await,
        denied: |error| ControllerRegistrationRequest::refused(error)
    },
};
