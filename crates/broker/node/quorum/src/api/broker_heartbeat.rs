//! BrokerHeartbeat (key 63), versions 0-2: extends a broker's session; the response says whether the broker is fenced
//! and may shut down (KIP-631).
//!
//! | version | adds |
//! |---|---|
//! | 1 | log directories that have failed (KIP-858) |
//! | 2 | cordoned log directories, in which no new replicas are placed (KIP-1066) |

use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_wire::{ApiKey, BrokerHeartbeatRequest};

use crate::MetadataManager;
use crate::controller::requests::ControllerRequest;

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::BrokerHeartbeat,
    versions: 0..=2,
    owner: Owner::Controller,
    listeners: Listeners::CONTROLLER,
    authorization: Authorization::Cluster(Operation::ClusterAction),
    cost: Cost::ClusterForNode,
    handler: handler! {
        metadata, |context, request| {
            metadata.controller.watch.heartbeat(&request, &context.connection, context.now.mono);
            metadata.controller.answer::<BrokerHeartbeatRequest>(&request, context.now).await
        },
        denied: |error| BrokerHeartbeatRequest::refused(error)
    },
};
