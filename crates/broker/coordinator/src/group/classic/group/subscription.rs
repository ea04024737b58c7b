//! The topics to which a consumer subscribes (Kafka: `ConsumerProtocolSubscription`).

use std::collections::BTreeMap;

use bytes::Bytes;
use klamm_wire::consumer_protocol::{CONSUMER_PROTOCOL_TYPE, subscribed_topics};

/// Maximum number of topics that are stored per consumer, over all its protocols. A consumer with more counts as
/// subscribed to every topic.
pub const TOPICS_MAX: usize = 50_000;

/// Names with their lengths, sorted and without duplicates, because some clients send them in random order.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Topics(Box<[u8]>);

impl Topics {
    fn new(mut names: Vec<&str>) -> Topics {
        names.sort();
        names.dedup();
        let mut list = Vec::with_capacity(names.iter().map(|name| size_of::<i16>() + name.len()).sum());
        for name in names {
            list.extend((name.len() as u16).to_be_bytes());
            list.extend(name.as_bytes());
        }
        Topics(list.into())
    }

    pub fn iter(&self) -> impl Iterator<Item = &str> {
        let mut list = &*self.0;
        std::iter::from_fn(move || {
            let len = list.split_off(..size_of::<i16>())?.try_into().ok()?;
            std::str::from_utf8(list.split_off(..usize::from(u16::from_be_bytes(len)))?).ok()
        })
    }

    pub fn size_in_bytes(&self) -> usize {
        self.0.len()
    }
}

/// The topics in the metadata of each protocol of a member; `None` where they are unknown. A protocol that occurs twice counts
/// once.
pub fn topics_by_protocol<'a>(
    protocol_type: &str,
    protocols: impl Iterator<Item = (&'a String, &'a Bytes)>,
) -> BTreeMap<&'a str, Option<Topics>> {
    let mut left = if protocol_type == CONSUMER_PROTOCOL_TYPE { TOPICS_MAX } else { 0 };
    let mut topics = BTreeMap::new();
    for (name, metadata) in protocols {
        topics.entry(name.as_str()).or_insert_with(|| {
            let topics = subscribed_topics(metadata, left)?;
            left -= topics.len();
            Some(Topics::new(topics))
        });
    }
    topics
}

#[cfg(test)]
pub mod tests {
    use klamm_wire::consumer_protocol::{ConsumerProtocolSubscription, encode};

    use super::*;

    /// The metadata of a consumer.
    pub fn subscription(topics: &[&str]) -> Bytes {
        let topics = topics.iter().map(|topic| (*topic).to_owned()).collect();
        encode(&ConsumerProtocolSubscription { topics, ..ConsumerProtocolSubscription::default() }, 3)
    }

    #[test]
    fn topics_are_sorted_and_occur_once() {
        let name = "range".to_owned();
        let metadata = subscription(&["\u{fc}", "a", "", "a"]);
        let found = topics_by_protocol(CONSUMER_PROTOCOL_TYPE, [(&name, &metadata)].into_iter());
        let topics = found["range"].as_ref().expect("the metadata is valid");
        assert_eq!(topics.iter().collect::<Vec<_>>(), ["", "a", "\u{fc}"]);
    }
}
