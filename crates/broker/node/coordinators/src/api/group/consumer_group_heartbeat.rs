//! ConsumerGroupHeartbeat (key 68), versions 0-1: a member of a consumer group joins, stays, or leaves, and learns its
//! partitions (KIP-848).
//!
//! | version | adds |
//! |---|---|
//! | 1 | subscriptions by regular expression, member ids that clients choose |

use std::collections::BTreeMap;

use klamm_base::ErrorCode;
use klamm_coordinator::group::consumer::regex::TopicRegex;
use klamm_coordinator::group::contract::{ConsumerHeartbeat, GroupResponse};
use klamm_coordinator::group::records::consumer::ConsumerGroupRegularExpressionValue;
use klamm_metadata::feature::GROUP_VERSION;
use klamm_node_host::Common;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::events::RequestEvent;
use klamm_node_host::request::RequestContext;
use klamm_node_host::waiting::gather::pause;
use klamm_wire::{ApiKey, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};

use super::{ask, caller};
use crate::Coordinators;

pub static API: Api<Coordinators> = Api {
    key: ApiKey::ConsumerGroupHeartbeat,
    versions: 0..=1,
    owner: Owner::GroupCoordinator,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[
        (Operation::Read, ResourceType::Group),
        (Operation::Describe, ResourceType::Topic),
    ]),
    cost: Cost::Request,
    handler: handler!(coordinators, |context, request| handle(coordinators, context, request).await),
};

/// Number of topics that are compared with the regular expressions before other requests run.
const TOPICS_AT_A_TIME: usize = 1_000;

pub async fn handle(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: ConsumerGroupHeartbeatRequest,
) -> ConsumerGroupHeartbeatResponse {
    let answer = heartbeat(coordinators, context, &request).await;
    let response = answer.unwrap_or_else(|error| ConsumerGroupHeartbeatResponse {
        error_code: error.code(),
        ..ConsumerGroupHeartbeatResponse::default()
    });
    if response.error_code == ErrorCode::GroupMaxSizeReached.code() {
        let settings = "group.consumer.max.size, klamm.max.groups and klamm.group.memory.max.bytes";
        let refused = format!("a member of group {}", request.group_id);
        coordinators.common.log(RequestEvent::LimitReached { refused, settings });
    }
    response
}

/// Whether the broker serves consumer groups (Kafka: `KafkaApis.isConsumerGroupProtocolEnabled`).
///
/// # Errors
/// UNSUPPORTED_VERSION
pub fn check_enabled(common: &Common) -> Result<(), ErrorCode> {
    let has_version = common.image.get().features.level(GROUP_VERSION.name) > 0;
    match has_version && common.settings().groups.has_consumer_protocol {
        true => Ok(()),
        false => Err(ErrorCode::UnsupportedVersion),
    }
}

async fn heartbeat(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: &ConsumerGroupHeartbeatRequest,
) -> Result<ConsumerGroupHeartbeatResponse, ErrorCode> {
    check_enabled(&coordinators.common)?;
    coordinators.common.rights(context).check(Operation::Read, Resource::Group(&request.group_id))?;
    for topic in request.subscribed_topic_names.iter().flatten() {
        coordinators.common.rights(context).check(Operation::Describe, Resource::Topic(topic))?;
    }
    let take = |answer| match answer {
        GroupResponse::ConsumerHeartbeat(answer) => Some(*answer),
        _ => None,
    };
    let mut rng = coordinators.common.host.rng.clone();
    let answer = ask(coordinators, context, &request.group_id, take, |shard, id, limits, now| {
        shard.consumer_heartbeat(id, &caller(context), request, limits, &mut rng, now)
    });
    let ConsumerHeartbeat { response, to_match } = answer.await?;
    if !to_match.is_empty() {
        match_topics(coordinators, context, &request.group_id, to_match).await;
    }
    Ok(response)
}

/// Finds the topics that regular expressions match, and that the client may describe (Kafka: `TopicRegexResolver`). If this
/// does not succeed, a later heartbeat asks for it again.
async fn match_topics(
    coordinators: &Coordinators,
    context: &RequestContext,
    group_id: &str,
    expressions: Vec<String>,
) {
    let image = coordinators.common.image.get();
    let rights = coordinators.common.rights(context).quiet();
    let version = image.provenance.last_contained_offset;
    let mut matches: Vec<(String, Option<TopicRegex>, Vec<String>)> = Vec::with_capacity(expressions.len());
    for expression in expressions {
        let regex = TopicRegex::new(&expression);
        matches.push((expression, regex, Vec::new()));
    }
    for (index, topic) in image.topics.iter().enumerate() {
        if index % TOPICS_AT_A_TIME == TOPICS_AT_A_TIME - 1 {
            pause().await;
        }
        let mut is_allowed = None;
        for (_, regex, topics) in &mut matches {
            let is_match = regex.as_ref().is_some_and(|regex| regex.matches(&topic.name));
            let describe = || rights.allow(Operation::Describe, Resource::Topic(&topic.name));
            if is_match && *is_allowed.get_or_insert_with(describe) {
                topics.push(topic.name.to_string());
            }
        }
    }
    let timestamp = context.now.wall_ms;
    let matches: BTreeMap<_, _> = matches
        .into_iter()
        .map(|(expression, _, mut topics)| {
            topics.sort();
            (expression, ConsumerGroupRegularExpressionValue { topics, version, timestamp })
        })
        .collect();
    let take = |response| matches!(response, GroupResponse::Matched).then_some(());
    // An error means that another broker coordinates the group now.
    let _ = ask(coordinators, context, group_id, take, |shard, id, limits, _| {
        shard.matched(id, group_id, matches, limits)
    })
    .await;
}
