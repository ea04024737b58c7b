//! DescribeTopicPartitions (key 75), version 0 (KIP-966): partitions page by page, with eligible leader replicas.
//!
//! Topics are in the order of their names, each once. A page has at most `response_partition_limit` partitions, and at most
//! `max.request.partition.size.limit`; its cursor names the next partition. After an invalid cursor, the error of each named
//! topic is INVALID_REQUEST.
//!
//! Difference from Kafka: the error for an empty name is INVALID_TOPIC_EXCEPTION; Kafka fails the whole request.

use std::collections::BTreeSet;

use klamm_base::ErrorCode;
use klamm_metadata::image::TopicImage;
use klamm_metadata::topic_name;
use klamm_node_host::Common;
use klamm_node_host::access::authorizer::{AuthorizationContext, Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::image::ImageView;
use klamm_node_host::internal_topics::is_internal;
use klamm_node_host::request::RequestContext;
use klamm_wire::describe_topic_partitions::response::{
    Cursor, DescribeTopicPartitionsResponsePartition, DescribeTopicPartitionsResponseTopic,
};
use klamm_wire::{ApiKey, DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse};

pub static API: Api<Common> = Api {
    key: ApiKey::DescribeTopicPartitions,
    versions: 0..=0,
    owner: Owner::Node,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[(Operation::Describe, ResourceType::Topic)]),
    cost: Cost::Listing,
    handler: handler!(common, |context, request| handle(common, context, request)),
};

pub fn handle(
    common: &Common,
    context: &RequestContext,
    request: DescribeTopicPartitionsRequest,
) -> DescribeTopicPartitionsResponse {
    let most = common.settings().fetch.max_request_partitions;
    answer(&common.image.get(), &context.connection.listener, common.rights(context), most, &request)
}

fn answer(
    image: &ImageView,
    listener: &str,
    rights: AuthorizationContext<'_>,
    most_partitions: i32,
    request: &DescribeTopicPartitionsRequest,
) -> DescribeTopicPartitionsResponse {
    let cursor = request.cursor.as_ref();
    let (first_topic, first_partition) =
        cursor.map_or(("", 0), |cursor| (cursor.topic_name.as_str(), cursor.partition_index));
    let all = request.topics.is_empty();
    let named: BTreeSet<&str> = request.topics.iter().map(|topic| &*topic.name).collect();
    let is_outside = cursor.is_some() && !all && !named.contains(first_topic);
    if is_outside || first_partition < 0 {
        return refuse(request);
    }
    let limit = request.response_partition_limit.min(most_partitions).max(1);
    let response = DescribeTopicPartitionsResponse::default();
    let may_describe = |name: &str| rights.allow(Operation::Describe, Resource::Topic(name));
    let mut page = Page { image, listener, rights, left: limit as usize, response };
    let mut add = |name: &str| page.add(name, if name == first_topic { first_partition } else { 0 }, all);
    // A full page ends the response.
    let _ = match all {
        true => image.topics.names_from(first_topic).filter(|name| may_describe(name)).all(|name| add(name)),
        false => named.range(first_topic..).filter(|name| may_describe(name)).all(|name| add(name)),
    };
    // On each page, as in Kafka.
    let denied = named.range(first_topic..).filter(|name| !may_describe(name));
    page.response.topics.extend(denied.map(|name| failed(name, ErrorCode::TopicAuthorizationFailed)));
    page.response
}

fn refuse(request: &DescribeTopicPartitionsRequest) -> DescribeTopicPartitionsResponse {
    let topics = request.topics.iter().map(|topic| failed(&topic.name, ErrorCode::InvalidRequest));
    DescribeTopicPartitionsResponse { topics: topics.collect(), ..DescribeTopicPartitionsResponse::default() }
}

fn failed(topic: &str, error: ErrorCode) -> DescribeTopicPartitionsResponseTopic {
    DescribeTopicPartitionsResponseTopic {
        error_code: error.code(),
        name: Some(topic.to_owned()),
        ..DescribeTopicPartitionsResponseTopic::default()
    }
}

struct Page<'a> {
    image: &'a ImageView,
    listener: &'a str,
    rights: AuthorizationContext<'a>,
    /// Number of partitions that the page can still take.
    left: usize,
    response: DescribeTopicPartitionsResponse,
}

impl Page<'_> {
    /// Adds a topic from partition `start` on. Returns false when the page is full; then the cursor is set.
    fn add(&mut self, name: &str, start: i32, skip_unknown: bool) -> bool {
        if self.left == 0 {
            self.response.next_cursor = Some(Cursor { topic_name: name.to_owned(), partition_index: 0 });
            return false;
        }
        let mut answer = DescribeTopicPartitionsResponseTopic {
            name: Some(name.to_owned()),
            is_internal: is_internal(name),
            topic_authorized_operations: self.rights.operations(Resource::Topic(name)),
            ..DescribeTopicPartitionsResponseTopic::default()
        };
        let Some(topic) = self.image.topic(name) else {
            answer.error_code = match topic_name::validate(name) {
                Ok(()) => ErrorCode::UnknownTopicOrPartition.code(),
                Err(_) => ErrorCode::InvalidTopicException.code(),
            };
            if !skip_unknown {
                self.response.topics.push(answer);
            }
            return true;
        };
        answer.topic_id = topic.id;
        answer.partitions = self.partitions(topic, start);
        let next = answer.partitions.last().map_or(start, |last| last.partition_index + 1);
        self.left -= answer.partitions.len();
        self.response.topics.push(answer);
        if topic.partition(next).is_some() {
            self.response.next_cursor = Some(Cursor { topic_name: name.to_owned(), partition_index: next });
            return false;
        }
        true
    }

    fn partitions(&self, topic: &TopicImage, start: i32) -> Vec<DescribeTopicPartitionsResponsePartition> {
        let shown = topic.partitions_from(start).take(self.left);
        let response = shown.map(|(partition_index, partition)| {
            let view =
                self.image.partition_view(partition, self.listener, false, ErrorCode::ListenerNotFound);
            // A partition without a leader has no error here.
            DescribeTopicPartitionsResponsePartition {
                partition_index,
                leader_id: view.leader_id,
                leader_epoch: partition.leader_epoch,
                replica_nodes: view.replicas,
                isr_nodes: view.isr,
                eligible_leader_replicas: Some(partition.elr.clone()),
                last_known_elr: Some(partition.last_known_elr.clone()),
                offline_replicas: view.offline,
                ..DescribeTopicPartitionsResponsePartition::default()
            }
        });
        response.collect()
    }
}

#[cfg(test)]
mod tests;
