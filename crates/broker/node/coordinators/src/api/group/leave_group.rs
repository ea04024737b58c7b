//! LeaveGroup (key 13), versions 0-5: members of a classic group go, or are made to.
//!
//! | version | adds |
//! |---|---|
//! | 1 | throttling |
//! | 3 | several members with an error each, static ones by their name (KIP-345) |
//! | 4 | flexible |
//! | 5 | reason |

use klamm_base::ErrorCode;
use klamm_coordinator::group::contract::GroupResponse;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_wire::{ApiKey, LeaveGroupRequest, LeaveGroupResponse};

use super::{ask, caller};
use crate::Coordinators;

pub static API: Api<Coordinators> = Api {
    key: ApiKey::LeaveGroup,
    versions: 0..=5,
    owner: Owner::GroupCoordinator,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[(Operation::Read, ResourceType::Group)]),
    cost: Cost::Request,
    handler: handler!(coordinators, |context, request| handle(coordinators, context, request).await),
};

pub async fn handle(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: LeaveGroupRequest,
) -> LeaveGroupResponse {
    leave(coordinators, context, &request).await.unwrap_or_else(|error| LeaveGroupResponse {
        error_code: error.code(),
        ..LeaveGroupResponse::default()
    })
}

async fn leave(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: &LeaveGroupRequest,
) -> Result<LeaveGroupResponse, ErrorCode> {
    coordinators.common.rights(context).check(Operation::Read, Resource::Group(&request.group_id))?;
    if request.group_id.is_empty() {
        return Err(ErrorCode::InvalidGroupId);
    }
    let take = |response| match response {
        GroupResponse::Leave(response) => Some(response),
        _ => None,
    };
    ask(coordinators, context, &request.group_id, take, |shard, id, limits, now| {
        shard.leave(id, &caller(context), request, limits, now)
    })
    .await
}
