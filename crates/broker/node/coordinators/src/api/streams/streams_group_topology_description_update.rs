//! StreamsGroupTopologyDescriptionUpdate (key 93), version 0: a member sends the description of its topology after a
//! heartbeat has asked for it (KIP-1331).

use klamm_base::ErrorCode;
use klamm_coordinator::group::contract::GroupResponse;
use klamm_coordinator::group::streams::request::check_ids;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_wire::{
    ApiKey, StreamsGroupTopologyDescriptionUpdateRequest, StreamsGroupTopologyDescriptionUpdateResponse,
};

use super::check_enabled;
use crate::Coordinators;
use crate::api::group::ask;

pub static API: Api<Coordinators> = Api {
    key: ApiKey::StreamsGroupTopologyDescriptionUpdate,
    versions: 0..=0,
    owner: Owner::GroupCoordinator,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[(Operation::Read, ResourceType::Group)]),
    cost: Cost::Request,
    handler: handler!(coordinators, |context, request| {
        handle(coordinators, context, request).await.unwrap_or_else(|error| refused(error, None))
    }),
};

/// The message while descriptions are off. Kafka's tests compare it.
const OFF: &str = "The broker has no streams group topology description plugin configured.";

async fn handle(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: StreamsGroupTopologyDescriptionUpdateRequest,
) -> Result<StreamsGroupTopologyDescriptionUpdateResponse, ErrorCode> {
    let common = &coordinators.common;
    check_enabled(common)?;
    common.rights(context).check(Operation::Read, Resource::Group(&request.group_id))?;
    if common.settings().groups.streams.description_bytes_max == 0 {
        return Ok(refused(ErrorCode::UnsupportedVersion, Some(OFF.to_owned())));
    }
    if let Err(refusal) = check_ids(&request.group_id, &request.member_id) {
        return Ok(refused(refusal.error, Some(refusal.message)));
    }
    let take = |answer| match answer {
        GroupResponse::StreamsDescription(response) => Some(response),
        _ => None,
    };
    ask(coordinators, context, &request.group_id, take, |shard, id, limits, _| {
        shard.store_topology_description(id, &request, limits)
    })
    .await
}

fn refused(error: ErrorCode, error_message: Option<String>) -> StreamsGroupTopologyDescriptionUpdateResponse {
    StreamsGroupTopologyDescriptionUpdateResponse {
        throttle_time_ms: 0,
        error_code: error.code(),
        error_message,
    }
}
