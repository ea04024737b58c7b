//! CreatePartitions (key 37), versions 0-3.
//!
//! | version | adds |
//! |---|---|
//! | 1 | throttling |
//! | 2 | flexible |
//! | 3 | THROTTLING_QUOTA_EXCEEDED |
//!
//! With a timeout of 0 or less, nothing is created, and the response is REQUEST_TIMED_OUT.

use klamm_base::ErrorCode;
use klamm_metadata::{ApiError, TopicRights};
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::mutations::Mutations;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_wire::create_partitions::CreatePartitionsTopicResult;
use klamm_wire::{ApiKey, CreatePartitionsRequest, CreatePartitionsResponse};

use crate::MetadataManager;

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::CreatePartitions,
    versions: 0..=3,
    owner: Owner::Controller,
    listeners: Listeners::BOTH,
    authorization: Authorization::Resources(&[(Operation::Alter, ResourceType::Topic)]),
    cost: Cost::Cluster,
    handler: handler!(metadata, |context, request| handle(metadata, context, request).await),
};

/// First version whose clients know THROTTLING_QUOTA_EXCEEDED.
const STRICT_QUOTA: i16 = 3;

pub async fn handle(
    metadata: &MetadataManager,
    context: &RequestContext,
    request: CreatePartitionsRequest,
) -> CreatePartitionsResponse {
    if request.timeout_ms <= 0 {
        return refuse(&request, &ApiError::bare(ErrorCode::RequestTimedOut));
    }
    let mutations = Mutations::new(&metadata.common, context, context.api_version >= STRICT_QUOTA);
    let decided = {
        let rights = metadata.common.rights(context);
        let may_change = |name: &str| rights.allow(Operation::Alter, Resource::Topic(name));
        let may_mutate = |partitions| mutations.admit(partitions);
        let rights = TopicRights { may_change: &may_change, may_mutate: &may_mutate, ..TopicRights::ALL };
        metadata
            .controller
            .decide(context.now, |controller, rng| controller.create_partitions(&rights, &request, rng))
    };
    match decided.await {
        Ok(response) => CreatePartitionsResponse { throttle_time_ms: mutations.throttle_ms(), ..response },
        Err(error) => refuse(&request, &error),
    }
}

/// Responds with one error for all topics (Kafka: `CreatePartitionsRequest.getErrorResponse`).
fn refuse(request: &CreatePartitionsRequest, error: &ApiError) -> CreatePartitionsResponse {
    let results = request.topics.iter().map(|topic| CreatePartitionsTopicResult {
        name: topic.name.clone(),
        error_code: error.error.code(),
        error_message: error.message.clone(),
    });
    CreatePartitionsResponse { results: results.collect(), ..CreatePartitionsResponse::default() }
}
