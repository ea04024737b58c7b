//! SyncGroup (key 14), versions 0-5: the group's leader sends the assignment, and each member receives its part.
//!
//! | version | adds |
//! |---|---|
//! | 1 | throttling |
//! | 3 | static members (KIP-345) |
//! | 4 | flexible |
//! | 5 | protocol type and name, which must be there and be the group's |
//!
//! The response waits until the leader's assignment is in the log.

use klamm_base::ErrorCode;
use klamm_coordinator::group::contract::GroupResponse;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_node_host::waiting::request_memory::Charged;
use klamm_wire::{ApiKey, SyncGroupRequest, SyncGroupResponse};

use super::ask;
use crate::Coordinators;

pub static API: Api<Coordinators> = Api {
    key: ApiKey::SyncGroup,
    versions: 0..=5,
    owner: Owner::GroupCoordinator,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[(Operation::Read, ResourceType::Group)]),
    cost: Cost::Request,
    handler: handler!(coordinators, |context, request: Charged<_>| handle(coordinators, context, request)
        .await),
};

/// First version with the protocol of the member.
const FIRST_WITH_PROTOCOL: i16 = 5;

pub async fn handle(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: Charged<'_, SyncGroupRequest>,
) -> SyncGroupResponse {
    sync(coordinators, context, request).await.unwrap_or_else(|error| SyncGroupResponse {
        error_code: error.code(),
        ..SyncGroupResponse::default()
    })
}

async fn sync(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: Charged<'_, SyncGroupRequest>,
) -> Result<SyncGroupResponse, ErrorCode> {
    let has_protocol = request.protocol_type.is_some() && request.protocol_name.is_some();
    if context.api_version >= FIRST_WITH_PROTOCOL && !has_protocol {
        return Err(ErrorCode::InconsistentGroupProtocol);
    }
    coordinators.common.rights(context).check(Operation::Read, Resource::Group(&request.group_id))?;
    if request.group_id.is_empty() {
        return Err(ErrorCode::InvalidGroupId);
    }
    let take = |response| match response {
        GroupResponse::Sync(response) => Some(response),
        _ => None,
    };
    let group_id = request.group_id.clone();
    // The decision drops the request, long before the response.
    ask(coordinators, context, &group_id, take, move |shard, id, limits, now| {
        shard.sync(id, &request, limits, now)
    })
    .await
}
