//! UnregisterBroker (key 64), version 0: removes the registration of a broker. Its replicas remain assigned to it.

use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_wire::{ApiKey, UnregisterBrokerRequest};

use crate::MetadataManager;
use crate::controller::requests::ControllerRequest;

pub static API: Api<MetadataManager> = Api {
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
