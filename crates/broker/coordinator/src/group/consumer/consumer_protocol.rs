//! Subscriptions and assignments of members that use the classic protocol. They name topics, and groups store their ids.

use bytes::Bytes;
use klamm_base::codec::{DecodeError, Message};
use klamm_wire::consumer_protocol::{
    self, ConsumerProtocolAssignment, ConsumerProtocolSubscription, consumer_protocol_assignment,
    consumer_protocol_subscription,
};

use super::assignor::Partitions;
use crate::group::metadata::GroupMetadata;
use crate::group::records::consumer::ClassicMemberMetadata;

/// Partitions that a subscription names as owned. Topics that do not exist are left out.
pub fn owned(subscription: &ConsumerProtocolSubscription, metadata: &dyn GroupMetadata) -> Partitions {
    let topic = |topic: &consumer_protocol_subscription::TopicPartition| {
        Some((metadata.topic_by_name(&topic.topic)?.id, topic.partitions.iter().copied().collect()))
    };
    subscription.owned_partitions.iter().filter_map(topic).collect()
}

/// An assignment by the leader of a classic group, with the data of its assignor. Empty bytes are an empty assignment.
pub fn assignment(
    bytes: &Bytes,
    metadata: &dyn GroupMetadata,
) -> Result<(Partitions, Option<Bytes>), DecodeError> {
    if bytes.is_empty() {
        return Ok((Partitions::new(), None));
    }
    let assignment: ConsumerProtocolAssignment = consumer_protocol::decode(bytes.clone())?;
    let topic = |topic: &consumer_protocol_assignment::TopicPartition| {
        Some((metadata.topic_by_name(&topic.topic)?.id, topic.partitions.iter().copied().collect()))
    };
    Ok((assignment.assigned_partitions.iter().filter_map(topic).collect(), assignment.user_data))
}

/// Encodes an assignment in the version of the member's subscription.
pub fn to_assignment(
    partitions: &Partitions,
    member: &ClassicMemberMetadata,
    metadata: &dyn GroupMetadata,
) -> Bytes {
    let topics = partitions.iter().filter_map(|(id, partitions)| {
        let topic = metadata.topic_by_id(*id)?.name.to_owned();
        Some(consumer_protocol_assignment::TopicPartition {
            topic,
            partitions: partitions.iter().copied().collect(),
        })
    });
    let assignment = ConsumerProtocolAssignment { assigned_partitions: topics.collect(), user_data: None };
    let subscription = member.supported_protocols.first().map(|protocol| protocol.metadata.clone());
    let version = subscription.and_then(consumer_protocol::split_version).map_or(0, |(version, _)| version);
    let version = version.clamp(0, ConsumerProtocolAssignment::SCHEMA.versions.max);
    consumer_protocol::encode(&assignment, version)
}
