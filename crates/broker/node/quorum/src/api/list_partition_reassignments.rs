//! ListPartitionReassignments (key 46), version 0: the partitions whose replicas are being moved.

use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_wire::{ApiKey, ListPartitionReassignmentsRequest};

use crate::MetadataManager;
use crate::controller::requests::ControllerRequest;

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::ListPartitionReassignments,
    versions: 0..=0,
    owner: Owner::Controller,
    listeners: Listeners::BOTH,
    authorization: Authorization::Cluster(Operation::Describe),
    cost: Cost::Cluster,
    handler: handler! {
        metadata, |context, request| metadata.controller.answer::<ListPartitionReassignmentsRequest>(&request, context.now).await,
        denied: |error| ListPartitionReassignmentsRequest::refused(error)
    },
};
