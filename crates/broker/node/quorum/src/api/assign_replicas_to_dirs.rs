//! AssignReplicasToDirs (key 73), version 0: a broker reports the log directories of its replicas (KIP-858). The broker
//! of the controller's node does so without a connection.

use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_wire::{ApiKey, AssignReplicasToDirsRequest};

use crate::MetadataManager;
use crate::controller::requests::ControllerRequest;

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::AssignReplicasToDirs,
    versions: 0..=0,
    owner: Owner::Controller,
    listeners: Listeners::CONTROLLER,
    authorization: Authorization::Cluster(Operation::ClusterAction),
    cost: Cost::ClusterForNode,
    handler: handler! {
        metadata, |context, request| metadata.controller.answer::<AssignReplicasToDirsRequest>(&request, context.now).await,
        denied: |error| AssignReplicasToDirsRequest::refused(error)
    },
};
