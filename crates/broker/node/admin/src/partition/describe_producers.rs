//! DescribeProducers (key 61), version 0: the active producers of a partition (KIP-664). Each replica can respond.

use klamm_base::ErrorCode;
use klamm_log::ProducerEntry;
use klamm_metadata::{ApiError, ResponseBudget, topic_name};
use klamm_node_data::ReplicaManager;
use klamm_node_host::access::authorizer::{AuthorizationContext, Operation, Resource, ResourceType};
use klamm_node_host::api::{Authorization, Cost, Listeners, Owner, Row};
use klamm_node_host::image::ImageView;
use klamm_node_host::request::RequestContext;
use klamm_wire::describe_producers::{PartitionResponse, ProducerState, TopicResponse};
use klamm_wire::{ApiKey, DescribeProducersRequest, DescribeProducersResponse};

/// `klamm_node` adds the handler, because a private field can give the request another meaning.
pub const ROW: Row<()> = Row {
    key: ApiKey::DescribeProducers,
    versions: 0..=0,
    owner: Owner::PartitionLeader,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[(Operation::Read, ResourceType::Topic)]),
    cost: Cost::Request,
    handler: (),
};

/// Kafka's text for an unknown topic.
const UNKNOWN_TOPIC: &str = "This server does not host this topic-partition.";

pub fn handle(
    replicas: &ReplicaManager,
    context: &RequestContext,
    request: &DescribeProducersRequest,
) -> DescribeProducersResponse {
    let image = replicas.common.image.get();
    let mut budget = ResponseBudget::new(replicas.common.access.response_max);
    let topics = request.topics.iter().map(|topic| {
        let refused = refuse(&image, replicas.common.rights(context), &topic.name);
        let message = refused.as_ref().and_then(|error| error.message.as_ref());
        let error_bytes = message.map_or(0, String::len) + size_of::<PartitionResponse>();
        let budget = &mut budget;
        budget.take(topic.name.len());
        let partitions = topic.partition_indexes.iter().map(|&index| match &refused {
            Some(ApiError { error, message }) if budget.take(error_bytes) => PartitionResponse {
                partition_index: index,
                error_code: error.code(),
                error_message: message.clone(),
                ..PartitionResponse::default()
            },
            // A partition may be named often, and its result may be long.
            _ if budget.is_full() => PartitionResponse {
                partition_index: index,
                error_code: ErrorCode::PolicyViolation.code(),
                ..PartitionResponse::default()
            },
            _ => {
                let described = describe(replicas, &image, &topic.name, index);
                budget.take((described.active_producers.len() + 1) * size_of::<ProducerState>());
                described
            }
        });
        TopicResponse { name: topic.name.clone(), partitions: partitions.collect() }
    });
    DescribeProducersResponse { topics: topics.collect(), ..DescribeProducersResponse::default() }
}

/// Returns the error for all partitions of a topic, with Kafka's message.
fn refuse(image: &ImageView, rights: AuthorizationContext<'_>, topic: &str) -> Option<ApiError> {
    if let Err(fault) = topic_name::validate(topic) {
        return Some(ApiError::new(ErrorCode::InvalidTopicException, fault.to_string()));
    }
    if let Err(denied) = rights.check(Operation::Read, Resource::Topic(topic)) {
        return Some(denied.into());
    }
    let is_unknown = image.topics.by_name(topic).is_none();
    is_unknown.then(|| ApiError::new(ErrorCode::UnknownTopicOrPartition, UNKNOWN_TOPIC))
}

/// Describes one partition. Its errors have no message.
fn describe(replicas: &ReplicaManager, image: &ImageView, topic: &str, index: i32) -> PartitionResponse {
    let producers = match replicas.partitions.by_name(topic, index) {
        Some(partition) => partition.producers(),
        None => Err(image.error_of_missing(None, topic, index)),
    };
    let (error, active) = match producers {
        Ok(producers) => (ErrorCode::None, producers.iter().map(|(id, entry)| state(*id, entry)).collect()),
        Err(error) => (error, Vec::new()),
    };
    PartitionResponse {
        partition_index: index,
        error_code: error.code(),
        error_message: None,
        active_producers: active,
    }
}

fn state(producer_id: i64, entry: &ProducerEntry) -> ProducerState {
    ProducerState {
        producer_id,
        producer_epoch: entry.epoch.into(),
        last_sequence: entry.last_sequence(),
        last_timestamp: entry.last_timestamp,
        coordinator_epoch: entry.coordinator_epoch,
        current_txn_start_offset: entry.current_txn_first_offset.unwrap_or(-1),
    }
}
