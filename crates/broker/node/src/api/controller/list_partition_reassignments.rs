//! ListPartitionReassignments (key 46), version 0: the partitions whose replicas are being moved.

use klamm_wire::{ApiKey, ListPartitionReassignmentsRequest};

use crate::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use crate::broker::authorizer::Operation;
use crate::metadata::controller::requests::ControllerRequest;

pub const API: Api = Api {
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
