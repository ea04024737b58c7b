//! BrokerRegistration (key 62), versions 0-4: registers a started broker, which is fenced at first (KIP-631).
//!
//! | version | adds |
//! |---|---|
//! | 1 | migration from ZooKeeper, which is refused |
//! | 2 | log directories (KIP-858) |
//! | 3 | the epoch of the last clean shutdown (KIP-966) |
//! | 4 | features with minimum 0 |

use klamm_base::ErrorCode;
use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_wire::{ApiKey, BrokerRegistrationRequest};

use crate::MetadataManager;
use crate::controller::requests::ControllerRequest;

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::BrokerRegistration,
    versions: 0..=4,
    owner: Owner::Controller,
    listeners: Listeners::CONTROLLER,
    authorization: Authorization::Cluster(Operation::ClusterAction),
    cost: Cost::ClusterForNode,
    handler: handler! {
        metadata, |context, request| {
            let response = metadata.controller.answer::<BrokerRegistrationRequest>(&request, context.now).await;
            metadata.common.refused_request(&context.connection, ErrorCode::from_code(response.error_code));
            response
        },
        denied: |error| BrokerRegistrationRequest::refused(error)
    },
};
