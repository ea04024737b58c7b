//! StreamsGroupHeartbeat (key 88), versions 0-1: a thread of a Kafka Streams application joins its group, stays, or leaves,
//! and learns its tasks.
//!
//! | version | adds |
//! |---|---|
//! | 1 | the request for a description of the topology, the status MISSING_CLIENT_TAGS, a recovery lag of 64 bits |

use std::collections::BTreeSet;

use klamm_base::ErrorCode;
use klamm_coordinator::group::contract::GroupResponse;
use klamm_coordinator::group::refusal::Refusal;
use klamm_coordinator::group::streams::request::check;
use klamm_coordinator::group::streams::response::StreamsHeartbeat;
use klamm_coordinator::group::streams::status::listed;
use klamm_metadata::topic_name;
use klamm_node_host::Common;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::events::RequestEvent;
use klamm_node_host::internal_topics::is_internal;
use klamm_node_host::request::RequestContext;
use klamm_node_quorum::MetadataManager;
use klamm_wire::streams_group_heartbeat::request::Topology;
use klamm_wire::{ApiKey, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse};

use super::{check_enabled, internal_topics};
use crate::Coordinators;
use crate::api::group::{ask, caller};

pub static API: Api<Coordinators> = Api {
    key: ApiKey::StreamsGroupHeartbeat,
    versions: 0..=1,
    owner: Owner::GroupCoordinator,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[
        (Operation::Read, ResourceType::Group),
        (Operation::Describe, ResourceType::Topic),
        (Operation::Create, ResourceType::Cluster),
        (Operation::Create, ResourceType::Topic),
    ]),
    cost: Cost::Request,
    handler: handler!(coordinators, |context, request| {
        handle(coordinators, &coordinators.metadata, context, request).await
    }),
};

pub async fn handle(
    coordinators: &Coordinators,
    metadata: &MetadataManager,
    context: &RequestContext,
    request: StreamsGroupHeartbeatRequest,
) -> StreamsGroupHeartbeatResponse {
    if let Err((error, message)) = admit(&coordinators.common, context, &request) {
        return StreamsHeartbeat::refused(error, message).response;
    }
    let take = |answer| match answer {
        GroupResponse::StreamsHeartbeat(answer) => Some(*answer),
        _ => None,
    };
    let answer = ask(coordinators, context, &request.group_id, take, |shard, id, limits, now| {
        shard.streams_heartbeat(id, &caller(context), &request, limits, now)
    });
    let StreamsHeartbeat { mut response, to_create } =
        answer.await.unwrap_or_else(|error| StreamsHeartbeat::refused(error, None));
    if response.error_code == ErrorCode::GroupMaxSizeReached.code() {
        let settings = "group.streams.max.size, klamm.max.groups and klamm.group.memory.max.bytes";
        let refused = format!("a member of group {}", request.group_id);
        coordinators.common.log(RequestEvent::LimitReached { refused, settings });
    }
    if !to_create.is_empty() {
        internal_topics::create(metadata, context, to_create, &mut response);
    }
    response
}

/// All checks that need no group. The error may have a message.
fn admit(
    common: &Common,
    context: &RequestContext,
    request: &StreamsGroupHeartbeatRequest,
) -> Result<(), (ErrorCode, Option<String>)> {
    let rights = common.rights(context);
    let allowed = |operation, resource| {
        rights.check(operation, resource).map_err(|denied| (ErrorCode::from(denied), None))
    };
    check_enabled(common).map_err(|error| (error, None))?;
    allowed(Operation::Read, Resource::Group(&request.group_id))?;
    let topics = request.topology.as_ref().map(topics_of).unwrap_or_default();
    let unusable = topics.iter().filter(|name| is_internal(name) || topic_name::validate(name).is_err());
    let unusable = Vec::from_iter(unusable);
    if !unusable.is_empty() {
        let why =
            format!("The topology has invalid topic names, or topics of the brokers: {}.", listed(&unusable));
        return Err((ErrorCode::StreamsInvalidTopology, Some(why)));
    }
    topics.iter().try_for_each(|topic| allowed(Operation::Describe, Resource::Topic(topic)))?;
    check(request).map_err(|Refusal { error, message }| (error, Some(message)))
}

fn topics_of(topology: &Topology) -> BTreeSet<&str> {
    let mut topics = BTreeSet::new();
    for it in &topology.subtopologies {
        let internal = it.repartition_source_topics.iter().chain(&it.state_changelog_topics);
        let names =
            it.source_topics.iter().chain(&it.repartition_sink_topics).chain(internal.map(|it| &it.name));
        topics.extend(names.map(String::as_str));
    }
    topics
}
