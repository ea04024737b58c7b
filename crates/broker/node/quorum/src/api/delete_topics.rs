//! DeleteTopics (key 20), versions 1-6.
//!
//! | version | adds |
//! |---|---|
//! | 3 | TOPIC_DELETION_DISABLED |
//! | 4 | flexible |
//! | 5 | error messages, THROTTLING_QUOTA_EXCEEDED |
//! | 6 | topics by id (KIP-516) |
//!
//! With a timeout of 0 or less, nothing is deleted, and the response is REQUEST_TIMED_OUT.

use klamm_base::{ErrorCode, Uuid};
use klamm_metadata::TopicRights;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::mutations::Mutations;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_wire::delete_topics::DeletableTopicResult;
use klamm_wire::{ApiKey, DeleteTopicsRequest, DeleteTopicsResponse};

use crate::MetadataManager;

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::DeleteTopics,
    versions: 1..=6,
    owner: Owner::Controller,
    listeners: Listeners::BOTH,
    authorization: Authorization::Resources(&[
        (Operation::Delete, ResourceType::Cluster),
        (Operation::Delete, ResourceType::Topic),
        (Operation::Describe, ResourceType::Topic),
    ]),
    cost: Cost::Cluster,
    handler: handler!(metadata, |context, request| handle(metadata, context, request).await),
};

/// First version whose clients know THROTTLING_QUOTA_EXCEEDED.
const STRICT_QUOTA: i16 = 5;

pub async fn handle(
    metadata: &MetadataManager,
    context: &RequestContext,
    request: DeleteTopicsRequest,
) -> DeleteTopicsResponse {
    if request.timeout_ms <= 0 && metadata.common.settings().topics.delete_enable {
        return refuse(&request, ErrorCode::RequestTimedOut);
    }
    let mutations = Mutations::new(&metadata.common, context, context.api_version >= STRICT_QUOTA);
    let decided = {
        let rights = metadata.common.rights(context);
        let may_delete_all = rights.quiet().allow(Operation::Delete, Resource::Cluster);
        let allow = |operation, name: &str| may_delete_all || rights.allow(operation, Resource::Topic(name));
        let rights = TopicRights {
            may_change: &|name| allow(Operation::Delete, name),
            may_describe: &|name| allow(Operation::Describe, name),
            may_mutate: &|partitions| mutations.admit(partitions),
            ..TopicRights::ALL
        };
        metadata.controller.decide(context.now, |controller, rng| {
            controller.delete_topics(&rights, &request, context.api_version, rng)
        })
    };
    match decided.await {
        Ok(response) => DeleteTopicsResponse { throttle_time_ms: mutations.throttle_ms(), ..response },
        Err(error) => refuse(&request, error.error),
    }
}

/// Responds with one error for all topics, without a message (Kafka: `DeleteTopicsRequest.getErrorResponse`).
fn refuse(request: &DeleteTopicsRequest, error: ErrorCode) -> DeleteTopicsResponse {
    let by_state = request.topics.iter().map(|topic| (topic.name.clone(), topic.topic_id));
    let by_name = request.topic_names.iter().map(|name| (Some(name.clone()), Uuid::ZERO));
    let responses = by_state.chain(by_name).map(|(name, topic_id)| DeletableTopicResult {
        name,
        topic_id,
        error_code: error.code(),
        ..DeletableTopicResult::default()
    });
    DeleteTopicsResponse { responses: responses.collect(), ..DeleteTopicsResponse::default() }
}
