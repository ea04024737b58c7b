//! JoinGroup (key 11), versions 0-9: enters a classic group, or its next generation.
//!
//! | version | adds |
//! |---|---|
//! | 1 | rebalance timeout; version 0 uses the session timeout for it |
//! | 2 | throttling |
//! | 4 | a new member gets its id first, and joins with it (KIP-394) |
//! | 5 | static members (KIP-345) |
//! | 6 | flexible |
//! | 7 | protocol type in the response; a missing protocol is null instead of empty |
//! | 8 | reason |
//! | 9 | leaders that keep their assignment (KIP-814) |
//!
//! The response leaves when the rebalance is complete, which may take as long as the rebalance timeouts of the members.

use klamm_base::ErrorCode;
use klamm_coordinator::group::contract::GroupResponse;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::events::RequestEvent;
use klamm_node_host::request::RequestContext;
use klamm_node_host::waiting::request_memory::Charged;
use klamm_wire::{ApiKey, JoinGroupRequest, JoinGroupResponse};

use super::{ask, caller};
use crate::Coordinators;

pub static API: Api<Coordinators> = Api {
    key: ApiKey::JoinGroup,
    versions: 0..=9,
    owner: Owner::GroupCoordinator,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[(Operation::Read, ResourceType::Group)]),
    cost: Cost::Request,
    handler: handler!(coordinators, |context, request: Charged<_>| handle(coordinators, context, request)
        .await),
};

/// The first version in which the protocol of the response may be null.
const FIRST_WITHOUT_PROTOCOL: i16 = 7;

pub async fn handle(
    coordinators: &Coordinators,
    context: &RequestContext,
    mut request: Charged<'_, JoinGroupRequest>,
) -> JoinGroupResponse {
    let read = coordinators.common.rights(context).check(Operation::Read, Resource::Group(&request.group_id));
    if let Err(denied) = read {
        let error_code = ErrorCode::from(denied).code();
        return for_version(JoinGroupResponse { error_code, ..Default::default() }, context.api_version);
    }
    if context.api_version == 0 {
        request.rebalance_timeout_ms = request.session_timeout_ms;
    }
    let member_id = request.member_id.clone();
    let group_id = request.group_id.clone();
    let response = join(coordinators, context, request).await.unwrap_or_else(|error| JoinGroupResponse {
        error_code: error.code(),
        member_id,
        ..JoinGroupResponse::default()
    });
    if response.error_code == ErrorCode::GroupMaxSizeReached.code() {
        let settings = "group.max.size, klamm.max.groups and klamm.group.memory.max.bytes";
        coordinators
            .common
            .log(RequestEvent::LimitReached { refused: format!("a member of group {group_id}"), settings });
    }
    for_version(response, context.api_version)
}

async fn join(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: Charged<'_, JoinGroupRequest>,
) -> Result<JoinGroupResponse, ErrorCode> {
    let settings = coordinators.common.settings();
    let session_timeouts = settings.groups.session_timeout_ms_min..=settings.groups.session_timeout_ms_max;
    if request.group_id.is_empty() {
        return Err(ErrorCode::InvalidGroupId);
    }
    if !session_timeouts.contains(&request.session_timeout_ms) {
        return Err(ErrorCode::InvalidSessionTimeout);
    }
    let take = |response| match response {
        GroupResponse::Join(response) => Some(response),
        _ => None,
    };
    let mut rng = coordinators.common.host.rng.clone();
    let group_id = request.group_id.clone();
    // The request is dropped after the decision, long before the response.
    ask(coordinators, context, &group_id, take, move |shard, id, limits, now| {
        shard.join(id, &caller(context), &request, limits, &mut rng, now)
    })
    .await
}

/// Kafka: `JoinGroupResponse`.
fn for_version(mut response: JoinGroupResponse, version: i16) -> JoinGroupResponse {
    let name = response.protocol_name.take().filter(|name| !name.is_empty());
    response.protocol_name =
        if version < FIRST_WITHOUT_PROTOCOL { Some(name.unwrap_or_default()) } else { name };
    response
}
