//! CreateTopics (key 19), versions 2-7.
//!
//! | version | adds |
//! |---|---|
//! | 3, 4 | throttling; -1 for default counts (accepted in every version) |
//! | 5 | flexible; the new topic's counts and configs (KIP-525) |
//! | 6 | THROTTLING_QUOTA_EXCEEDED |
//! | 7 | topic id |
//!
//! With a timeout of 0 or less, nothing is created, and the response is REQUEST_TIMED_OUT. Other timeouts have no effect:
//! the response waits for the commit.
//!
//! A topic with the field of `klamm restore` also needs Alter on the cluster.

use klamm_audit::Activity;
use klamm_base::{ErrorCode, Uuid};
use klamm_metadata::image::ConfigResourceType;
use klamm_metadata::{ApiError, TopicRights};
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::mutations::Mutations;
use klamm_node_host::api::{Api, Authorization, Cost, Description, Listeners, Owner, handler};
use klamm_node_host::audit::change::settings;
use klamm_node_host::request::RequestContext;
use klamm_wire::create_topics::CreatableTopicResult;
use klamm_wire::{ApiKey, CreateTopicsRequest, CreateTopicsResponse};

use crate::MetadataManager;

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::CreateTopics,
    versions: 2..=7,
    owner: Owner::Controller,
    listeners: Listeners::BOTH,
    authorization: Authorization::Resources(&[
        (Operation::Create, ResourceType::Cluster),
        (Operation::Create, ResourceType::Topic),
        (Operation::DescribeConfigs, ResourceType::Topic),
        (Operation::Alter, ResourceType::Cluster),
    ]),
    cost: Cost::Cluster,
    handler: handler!(metadata, |context, request| handle(metadata, context, request).await),
};

/// The other descriptions are in `klamm_node`. This one also serves the automatic creation of topics.
pub static AUDIT: Description<CreateTopicsRequest> = Description {
    activity: Activity::Create,
    resources: |request, _, context, resources| {
        for topic in request.topics.iter().filter(|_| !request.validate_only) {
            let configs = topic.configs.iter().map(|config| (&*config.name, config.value.as_deref()));
            let replicas = Vec::from_iter(topic.assignments.iter().map(|it| it.broker_ids.clone()));
            let resource = klamm_audit::Resource::new("topic", &topic.name)
                .with("partitions", topic.num_partitions)
                .with("replication_factor", topic.replication_factor)
                .with("replicas", Some(replicas).filter(|replicas| !replicas.is_empty()))
                .with("settings", settings(ConfigResourceType::Topic, configs))
                .with(
                    "caused_by",
                    Some(context.api_key).filter(|key| *key != ApiKey::CreateTopics).map(ApiKey::name),
                )
                .with("is_restored", topic.restored().map(|_| true));
            resources.add(resource)?;
        }
        Ok(())
    },
    results: |response, resources| {
        for topic in &response.topics {
            for resource in resources.result(&topic.name, 0, topic.error_code) {
                resource.id = (topic.topic_id != Uuid::ZERO).then(|| topic.topic_id.to_string());
                // These replace the -1 of a request for the defaults.
                if topic.num_partitions > 0 {
                    resource.set("partitions", topic.num_partitions);
                    resource.set("replication_factor", topic.replication_factor);
                }
            }
        }
    },
};

/// First version whose clients know THROTTLING_QUOTA_EXCEEDED.
const STRICT_QUOTA: i16 = 6;

pub async fn handle(
    metadata: &MetadataManager,
    context: &RequestContext,
    request: CreateTopicsRequest,
) -> CreateTopicsResponse {
    if request.timeout_ms <= 0 {
        return refuse(&request, &ApiError::bare(ErrorCode::RequestTimedOut));
    }
    let mutations = Mutations::new(&metadata.common, context, context.api_version >= STRICT_QUOTA);
    let decided = {
        let rights = metadata.common.rights(context);
        let may_create_all = rights.quiet().allow(Operation::Create, Resource::Cluster);
        let rights = TopicRights {
            may_change: &|name| may_create_all || rights.allow(Operation::Create, Resource::Topic(name)),
            may_describe_configs: &|name| {
                rights.quiet().allow(Operation::DescribeConfigs, Resource::Topic(name))
            },
            may_mutate: &|partitions| mutations.admit(partitions),
            may_restore: request.topics.iter().any(|topic| topic.restored().is_some())
                && rights.allow(Operation::Alter, Resource::Cluster),
            ..TopicRights::ALL
        };
        metadata
            .controller
            .decide(context.now, |controller, rng| controller.create_topics(&rights, &request, rng))
    };
    match decided.await {
        Ok(response) => CreateTopicsResponse { throttle_time_ms: mutations.throttle_ms(), ..response },
        Err(error) => refuse(&request, &error),
    }
}

/// Responds with one error for all topics (Kafka: `CreateTopicsRequest.getErrorResponse`).
fn refuse(request: &CreateTopicsRequest, error: &ApiError) -> CreateTopicsResponse {
    let topics = request.topics.iter().map(|topic| CreatableTopicResult {
        name: topic.name.clone(),
        error_code: error.error.code(),
        error_message: error.message.clone(),
        ..CreatableTopicResult::default()
    });
    CreateTopicsResponse { topics: topics.collect(), ..CreateTopicsResponse::default() }
}
