//! The metadata that members send when they join, and the assignments of the leader (Kafka: `ConsumerProtocol`).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use klamm_base::TopicPartition;
use klamm_base::codec::{DecodeError, Message};
use klamm_wire::consumer_protocol::{
    ConsumerProtocolAssignment, ConsumerProtocolSubscription, consumer_protocol_assignment,
    consumer_protocol_subscription, decode, encode,
};

/// The metadata of a member.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Subscription {
    pub topics: BTreeSet<String>,
    pub user_data: Option<Bytes>,
    /// Partitions that the member reads while it joins.
    pub owned: BTreeSet<TopicPartition>,
    /// The generation in which they were assigned; -1 for none.
    pub generation_id: i32,
    pub rack: Option<String>,
}

impl Subscription {
    /// Encodes the subscription in the newest version.
    pub fn encode(&self) -> Bytes {
        let owned = by_topic(&self.owned).into_iter();
        let owned = owned
            .map(|(topic, partitions)| consumer_protocol_subscription::TopicPartition { topic, partitions });
        let message = ConsumerProtocolSubscription {
            topics: self.topics.iter().cloned().collect(),
            user_data: self.user_data.clone(),
            owned_partitions: owned.collect(),
            generation_id: self.generation_id,
            rack_id: self.rack.clone(),
        };
        encode(&message, ConsumerProtocolSubscription::SCHEMA.versions.max)
    }

    /// # Errors
    /// [`DecodeError`]: clients may send anything.
    pub fn decode(bytes: Bytes) -> Result<Subscription, DecodeError> {
        let message: ConsumerProtocolSubscription = decode(bytes)?;
        let owned = message.owned_partitions.into_iter();
        Ok(Subscription {
            topics: message.topics.into_iter().collect(),
            user_data: message.user_data,
            owned: owned.flat_map(|topic| partitions(topic.topic, topic.partitions)).collect(),
            generation_id: message.generation_id,
            rack: message.rack_id,
        })
    }
}

pub fn encode_assignment<'a>(partitions: impl IntoIterator<Item = &'a TopicPartition>) -> Bytes {
    let topics = by_topic(partitions).into_iter();
    let topics =
        topics.map(|(topic, partitions)| consumer_protocol_assignment::TopicPartition { topic, partitions });
    let assignment = ConsumerProtocolAssignment { assigned_partitions: topics.collect(), user_data: None };
    encode(&assignment, ConsumerProtocolAssignment::SCHEMA.versions.max)
}

/// The partitions that the leader has assigned; none for empty bytes.
///
/// # Errors
/// [`DecodeError`]: leaders may send anything.
pub fn decode_assignment(bytes: Bytes) -> Result<BTreeSet<TopicPartition>, DecodeError> {
    if bytes.is_empty() {
        return Ok(BTreeSet::new());
    }
    let assignment: ConsumerProtocolAssignment = decode(bytes)?;
    let topics = assignment.assigned_partitions.into_iter();
    Ok(topics.flat_map(|topic| partitions(topic.topic, topic.partitions)).collect())
}

fn partitions(topic: String, indexes: Vec<i32>) -> impl Iterator<Item = TopicPartition> {
    // The partitions share the name. Another member could otherwise make this one copy a long name very often.
    let topic: Arc<str> = topic.into();
    indexes.into_iter().map(move |index| TopicPartition::new(topic.clone(), index))
}

fn by_topic<'a>(partitions: impl IntoIterator<Item = &'a TopicPartition>) -> BTreeMap<String, Vec<i32>> {
    let mut topics = BTreeMap::<String, Vec<i32>>::new();
    for partition in partitions {
        topics.entry(partition.topic.to_string()).or_default().push(partition.partition);
    }
    topics
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subscriptions_and_assignments_are_decoded_as_they_were_encoded() {
        let owned = BTreeSet::from([TopicPartition::new("a", 1), TopicPartition::new("b", 0)]);
        let subscription = Subscription {
            topics: BTreeSet::from(["a".to_owned(), "b".to_owned()]),
            user_data: Some(Bytes::from_static(b"x")),
            owned: owned.clone(),
            generation_id: 7,
            rack: Some("r".to_owned()),
        };
        assert_eq!(Subscription::decode(subscription.encode()), Ok(subscription));
        assert_eq!(decode_assignment(encode_assignment(&owned)), Ok(owned));
        assert_eq!(decode_assignment(Bytes::new()), Ok(BTreeSet::new()));
    }

    #[test]
    fn old_and_invalid_subscriptions() {
        // Version 0: one topic, no user data.
        let old = Bytes::from_static(b"\0\0\0\0\0\x01\0\x01t\xff\xff\xff\xff");
        let decoded = Subscription::decode(old).expect("version 0");
        assert_eq!((decoded.topics.len(), decoded.generation_id, decoded.rack), (1, -1, None));
        assert!(Subscription::decode(Bytes::from_static(b"\0\0\x7f\xff\xff\xff")).is_err());
        assert!(decode_assignment(Bytes::from_static(b"\0")).is_err());
    }
}
