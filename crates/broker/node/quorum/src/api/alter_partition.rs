//! AlterPartition (key 56), versions 2-3: the leader of a partition changes its ISR (KIP-497), or reports that it has
//! recovered from an unclean election (KIP-704).
//!
//! | version | adds |
//! |---|---|
//! | 3 | the broker epochs of the ISR's members (KIP-903) |

use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_wire::{AlterPartitionRequest, ApiKey};

use crate::MetadataManager;
use crate::controller::requests::ControllerRequest;

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::AlterPartition,
    versions: 2..=3,
    owner: Owner::Controller,
    listeners: Listeners::CONTROLLER,
    authorization: Authorization::Cluster(Operation::ClusterAction),
    cost: Cost::ClusterForNode,
    handler: handler! {
        metadata, |context, request| metadata.controller.answer::<AlterPartitionRequest>(&request, context.now).await,
        denied: |error| AlterPartitionRequest::refused(error)
    },
};
