//! UnregisterBroker (key 64), version 0: removes the registration of a broker. Its replicas remain assigned to it.

use klamm_wire::{ApiKey, UnregisterBrokerRequest};

use crate::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use crate::broker::authorizer::Operation;
use crate::metadata::controller::requests::ControllerRequest;

pub const API: Api = Api {
    key: ApiKey::UnregisterBroker,
    versions: 0..=0,
    owner: Owner::Controller,
    listeners: Listeners::BOTH,
    authorization: Authorization::Cluster(Operation::Alter),
    cost: Cost::Cluster,
    handler: handler! {
        metadata, |context, request| metadata.controller.answer::<UnregisterBrokerRequest>(&request, context.now).await,
        denied: |error| UnregisterBrokerRequest::refused(error)
    },
};
