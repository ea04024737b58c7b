//! ControllerRegistration (key 70), version 0: registers the listeners and features of a controller (KIP-919).

use klamm_wire::{ApiKey, ControllerRegistrationRequest};

use crate::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use crate::broker::authorizer::Operation;
use crate::metadata::controller::requests::ControllerRequest;

pub const API: Api = Api {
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
