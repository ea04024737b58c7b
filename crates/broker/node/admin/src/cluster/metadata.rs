//! Metadata (key 3), versions 0-13.
//!
//! | version | adds |
//! |---|---|
//! | 0 | an empty list means all topics; brokers that are down are errors |
//! | 1 | null means all topics; racks, the controller |
//! | 2, 3 | cluster id; throttle time |
//! | 4 | a flag for creating missing topics; before it they always ask |
//! | 5, 7 | offline replicas; leader epochs |
//! | 6 | LISTENER_NOT_FOUND instead of LEADER_NOT_AVAILABLE |
//! | 8-10 | authorized operations (of the cluster up to 10) |
//! | 9 | flexible |
//! | 10, 12 | topic ids in answers; in requests |
//! | 13 | an error for the whole response |
//!
//! If one topic has an id, names are ignored. Topics are in the order of the request; all topics are in the order of their
//! names. Kafka's order is undefined.
//!
//! Differences from Kafka: the error for a topic with neither id nor name is INVALID_REQUEST, not UNKNOWN_SERVER_ERROR. A
//! broker with a store creates `__remote_log_metadata` also without `auto.create.topics.enable`, for `klamm restore`.
//! While all brokers are fenced, the response lists all of them instead of none.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use klamm_base::codec::{Message, Reader};
use klamm_base::{ErrorCode, Uuid};
use klamm_metadata::image::TopicImage;
use klamm_metadata::topic_name;
use klamm_node_host::access::authorizer::{AuthorizationContext, Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::image::ImageView;
use klamm_node_host::internal_topics::is_internal;
use klamm_node_host::request::RequestContext;
use klamm_node_host::waiting::gather::pause;
use klamm_node_quorum::MetadataManager;
use klamm_node_quorum::auto_topic_creation::{self, Creator};
use klamm_remote::METADATA_TOPIC;
use klamm_wire::metadata::{
    MetadataRequestTopic, MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use klamm_wire::{ApiKey, MetadataRequest, MetadataResponse, RequestHeader};

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::Metadata,
    versions: 0..=13,
    owner: Owner::Node,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[
        (Operation::Describe, ResourceType::Topic),
        (Operation::Create, ResourceType::Cluster),
        (Operation::Create, ResourceType::Topic),
        (Operation::Describe, ResourceType::Cluster),
    ]),
    cost: Cost::ListingIf(is_about_all_topics),
    handler: handler!(metadata, |context, request| handle(metadata, context, request).await),
};

/// Number of partitions in the response after which other requests run.
const PARTITIONS_AT_A_TIME: usize = 1_000;

pub async fn handle(
    metadata: &MetadataManager,
    context: &RequestContext,
    request: MetadataRequest,
) -> MetadataResponse {
    let image = metadata.common.image.get();
    let mut asking = Asking {
        image: &image,
        cluster_id: &metadata.common.cluster_id,
        controller_id: image.random_alive_broker(&mut metadata.common.host.rng.clone()),
        listener: &context.connection.listener,
        version: context.api_version,
        request: &request,
        rights: metadata.common.rights(context),
        not_creatable: BTreeSet::new(),
    };
    let settings = metadata.common.settings();
    if settings.topics.auto_create || settings.remote.store.is_some() {
        let missing = asking.missing(&|name| settings.topics.auto_create || name == METADATA_TOPIC);
        let (creatable, denied) = missing.into_iter().partition(|name| asking.may_create(name));
        let creatable: BTreeSet<&str> = creatable;
        auto_topic_creation::create(metadata, context, Creator::Client, creatable);
        asking.not_creatable = denied;
    }
    let found = match asking.topics() {
        Ok(found) => found,
        Err(refused) => return refused,
    };
    let mut topics = Vec::new();
    let mut partitions = 0;
    for topic in found {
        partitions += 1 + topic.partitions.len();
        topics.push(topic);
        if partitions >= PARTITIONS_AT_A_TIME {
            partitions = 0;
            pause().await;
        }
    }
    asking.answer(topics)
}

/// Whether a request names no topic and so asks for all of them, in version 0 by an empty list. False for frames that
/// cannot be read.
fn is_about_all_topics(frame: &Bytes, version: i16) -> bool {
    let mut reader = Reader::new(frame.clone());
    let header_version = ApiKey::Metadata.request_header_version(version);
    let topics = RequestHeader::decode(&mut reader, header_version)
        .and_then(|_| reader.element_count(header_version >= 2, 1, 0));
    topics.is_ok_and(|count| if version == 0 { count == Some(0) } else { count.is_none() })
}

/// A request, and the input of its response.
struct Asking<'a> {
    image: &'a ImageView,
    cluster_id: &'a str,
    controller_id: i32,
    listener: &'a str,
    version: i16,
    request: &'a MetadataRequest,
    rights: AuthorizationContext<'a>,
    /// Missing topics that would be created if the client had the right to it.
    not_creatable: BTreeSet<&'a str>,
}

/// The topics that a request names.
enum Wanted<'a> {
    All,
    Ids(Vec<Uuid>),
    Names(Vec<&'a str>),
    /// A topic has neither a valid id nor a name.
    Invalid(&'a [MetadataRequestTopic]),
}

impl<'a> Asking<'a> {
    fn wanted(&self) -> Wanted<'a> {
        let asked = match &self.request.topics {
            None => return Wanted::All,
            Some(topics) if topics.is_empty() && self.version == 0 => return Wanted::All,
            Some(topics) => topics.as_slice(),
        };
        // Versions 10 and 11 have a place for ids in requests, and may not use it (KAFKA-10701).
        let is_id_allowed = self.version >= 12;
        let mut ids = Vec::new();
        let mut names = Vec::new();
        for topic in asked {
            match &topic.name {
                _ if !topic.topic_id.is_zero() && is_id_allowed => ids.push(topic.topic_id),
                Some(name) if topic.topic_id.is_zero() => names.push(name.as_str()),
                _ => return Wanted::Invalid(asked),
            }
        }
        if ids.is_empty() { Wanted::Names(once(names)) } else { Wanted::Ids(once(ids)) }
    }

    /// Valid names of missing topics that the request allows to create.
    fn missing(&self, is_on_demand: &dyn Fn(&str) -> bool) -> BTreeSet<&'a str> {
        // The flag reads as set in versions that do not have it.
        let Wanted::Names(names) = self.wanted() else { return BTreeSet::new() };
        let is_missing = |name: &&str| {
            is_on_demand(name)
                && self.image.topic(name).is_none()
                && topic_name::validate(name).is_ok()
                && self.may_describe(name)
        };
        names.into_iter().filter(is_missing).filter(|_| self.request.allow_auto_topic_creation).collect()
    }

    fn may_create(&self, name: &str) -> bool {
        self.rights.quiet().allow(Operation::Create, Resource::Cluster)
            || self.rights.allow(Operation::Create, Resource::Topic(name))
    }

    fn may_describe(&self, name: &str) -> bool {
        self.rights.allow(Operation::Describe, Resource::Topic(name))
    }

    /// The topics of the response, each built when the iterator returns it; `Err` refuses the whole request.
    fn topics(
        &self,
    ) -> Result<Box<dyn Iterator<Item = MetadataResponseTopic> + Send + '_>, MetadataResponse> {
        Ok(match self.wanted() {
            Wanted::All => {
                let rights = self.rights.quiet();
                let topics = self.image.topics.iter();
                let topics = topics
                    .filter(move |topic| rights.allow(Operation::Describe, Resource::Topic(&topic.name)));
                Box::new(topics.map(|topic| self.found(topic)))
            }
            Wanted::Ids(ids) => Box::new(ids.into_iter().map(|id| self.by_id(id))),
            Wanted::Names(names) => Box::new(names.into_iter().map(|name| self.by_name(name))),
            Wanted::Invalid(topics) => return Err(refuse(topics)),
        })
    }

    fn answer(&self, topics: Vec<MetadataResponseTopic>) -> MetadataResponse {
        let brokers = self.image.brokers_for_clients(self.listener).map(|(broker, host, port)| {
            let host = host.to_owned();
            let rack = broker.rack.clone();
            MetadataResponseBroker { node_id: broker.id, host, port, rack }
        });
        let mut response = MetadataResponse {
            brokers: brokers.collect(),
            cluster_id: Some(self.cluster_id.to_owned()),
            controller_id: self.controller_id,
            topics,
            ..MetadataResponse::default()
        };
        // In later versions, DescribeCluster has them.
        if self.request.include_cluster_authorized_operations {
            response.cluster_authorized_operations = self.rights.cluster_operations();
        }
        response
    }

    fn by_id(&self, topic_id: Uuid) -> MetadataResponseTopic {
        let error = match self.image.topics.by_id(topic_id) {
            Some(topic) if self.may_describe(&topic.name) => return self.found(topic),
            Some(_) => ErrorCode::TopicAuthorizationFailed,
            None => ErrorCode::UnknownTopicId,
        };
        MetadataResponseTopic {
            error_code: error.code(),
            name: None,
            topic_id,
            ..MetadataResponseTopic::default()
        }
    }

    fn by_name(&self, name: &str) -> MetadataResponseTopic {
        let is_creation_denied = self.not_creatable.contains(name);
        if is_creation_denied || !self.may_describe(name) {
            // Without the right to describe the topic, the client does not learn whether it exists.
            return MetadataResponseTopic {
                error_code: ErrorCode::TopicAuthorizationFailed.code(),
                name: Some(name.to_owned()),
                is_internal: is_creation_denied && is_internal(name),
                ..MetadataResponseTopic::default()
            };
        }
        if let Some(topic) = self.image.topic(name) {
            return self.found(topic);
        }
        let error = match topic_name::validate(name) {
            Ok(()) => ErrorCode::UnknownTopicOrPartition,
            Err(_) => ErrorCode::InvalidTopicException,
        };
        MetadataResponseTopic {
            error_code: error.code(),
            name: Some(name.to_owned()),
            is_internal: is_internal(name),
            topic_authorized_operations: self.topic_authorized_operations(name),
            ..MetadataResponseTopic::default()
        }
    }

    fn found(&self, topic: &Arc<TopicImage>) -> MetadataResponseTopic {
        let (only_alive, listener_error) = match self.version {
            0 => (true, ErrorCode::LeaderNotAvailable),
            ..6 => (false, ErrorCode::LeaderNotAvailable),
            _ => (false, ErrorCode::ListenerNotFound),
        };
        let partitions = topic.partitions().map(|(partition_index, partition)| {
            let view = self.image.partition_view(partition, self.listener, only_alive, listener_error);
            MetadataResponsePartition {
                error_code: view.error.code(),
                partition_index,
                leader_id: view.leader_id,
                leader_epoch: partition.leader_epoch,
                replica_nodes: view.replicas,
                isr_nodes: view.isr,
                offline_replicas: view.offline,
            }
        });
        MetadataResponseTopic {
            name: Some(topic.name.to_string()),
            topic_id: topic.id,
            is_internal: is_internal(&topic.name),
            partitions: partitions.collect(),
            topic_authorized_operations: self.topic_authorized_operations(&topic.name),
            ..MetadataResponseTopic::default()
        }
    }

    fn topic_authorized_operations(&self, name: &str) -> i32 {
        match self.request.include_topic_authorized_operations {
            true => self.rights.operations(Resource::Topic(name)),
            false => MetadataResponseTopic::default().topic_authorized_operations,
        }
    }
}

/// Removes repeated items.
fn once<T: Ord + Copy>(list: Vec<T>) -> Vec<T> {
    let mut seen = BTreeSet::new();
    list.into_iter().filter(|item| seen.insert(*item)).collect()
}

/// Refuses the whole request (Kafka: `MetadataRequest.getErrorResponse`).
fn refuse(topics: &[MetadataRequestTopic]) -> MetadataResponse {
    let error_code = ErrorCode::InvalidRequest.code();
    let refused = topics.iter().map(|topic| MetadataResponseTopic {
        error_code,
        name: Some(topic.name.clone().unwrap_or_default()),
        topic_id: topic.topic_id,
        ..MetadataResponseTopic::default()
    });
    MetadataResponse { topics: refused.collect(), error_code, ..MetadataResponse::default() }
}

#[cfg(test)]
mod tests;
