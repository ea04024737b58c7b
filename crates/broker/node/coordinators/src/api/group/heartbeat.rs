//! Heartbeat (key 12), versions 0-4: a member of a classic group is alive, and learns whether the group rebalances.
//!
//! | version | adds |
//! |---|---|
//! | 1 | throttling |
//! | 3 | static members (KIP-345) |
//! | 4 | flexible |

use klamm_base::ErrorCode;
use klamm_coordinator::group::contract::GroupResponse;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_wire::{ApiKey, HeartbeatRequest, HeartbeatResponse};

use super::ask;
use crate::Coordinators;

pub static API: Api<Coordinators> = Api {
    key: ApiKey::Heartbeat,
    versions: 0..=4,
    owner: Owner::GroupCoordinator,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[(Operation::Read, ResourceType::Group)]),
    cost: Cost::Request,
    handler: handler!(coordinators, |context, request| handle(coordinators, context, request).await),
};

pub async fn handle(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: HeartbeatRequest,
) -> HeartbeatResponse {
    heartbeat(coordinators, context, &request).await.unwrap_or_else(|error| {
        // Sessions begin when the group is loaded; until then, every member is accepted.
        let is_loading = error == ErrorCode::CoordinatorLoadInProgress;
        let error_code = if is_loading { ErrorCode::None.code() } else { error.code() };
        HeartbeatResponse { error_code, ..HeartbeatResponse::default() }
    })
}

async fn heartbeat(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: &HeartbeatRequest,
) -> Result<HeartbeatResponse, ErrorCode> {
    coordinators.common.rights(context).check(Operation::Read, Resource::Group(&request.group_id))?;
    if request.group_id.is_empty() {
        return Err(ErrorCode::InvalidGroupId);
    }
    let take = |response| match response {
        GroupResponse::Heartbeat(response) => Some(response),
        _ => None,
    };
    ask(coordinators, context, &request.group_id, take, |shard, id, limits, now| {
        shard.heartbeat(id, request, limits, now)
    })
    .await
}
