//! The protocols that members support, and the topics that consumers name under each. Both are counted when members
//! join and leave, so that a lookup takes the same time for any number of members.
//!
//! Consumers of a group mostly name the same topics: these are stored once, and removed with the last member that
//! names them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;

use super::subscription::{Topics, topics_by_protocol};
use crate::group::classic::member::Member;
use crate::group::memory::{list_bytes, topic_bytes};

/// Protocols by name.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SupportedProtocols {
    protocols: BTreeMap<String, Protocol>,
    /// Memory of the topics.
    bytes: usize,
}

#[derive(Clone, Debug, Default, PartialEq)]
struct Protocol {
    /// Number of members that support it.
    members: usize,
    /// Number of members whose metadata cannot be read.
    unclear: usize,
    /// Number of members by their exact list of topics.
    lists: BTreeMap<Topics, usize>,
    /// Number of lists that have a topic. Shared with the last generation until it changes.
    topics: Arc<BTreeMap<String, usize>>,
}

/// Topics that the members of a generation read.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ReadTopics {
    topics: Arc<BTreeMap<String, usize>>,
    bytes: usize,
}

impl ReadTopics {
    pub fn contains(&self, topic: &str) -> bool {
        self.topics.contains_key(topic)
    }

    pub fn held_bytes(&self) -> usize {
        self.bytes
    }
}

impl SupportedProtocols {
    /// A member has joined.
    pub fn add(&mut self, member: &Member) {
        for (name, topics) in topics_by_protocol(&member.protocol_type, member.protocols()) {
            let protocol = self.protocols.entry(name.to_owned()).or_default();
            protocol.members += 1;
            match topics {
                None => protocol.unclear += 1,
                Some(topics) => self.bytes += protocol.add(topics),
            }
        }
    }

    /// Removes a member that [`SupportedProtocols::add`] has counted.
    pub fn remove(&mut self, member: &Member) {
        for (name, topics) in topics_by_protocol(&member.protocol_type, member.protocols()) {
            let Some(protocol) = self.protocols.get_mut(name) else { continue };
            protocol.members -= 1;
            match topics {
                None => protocol.unclear -= 1,
                Some(topics) => self.bytes -= protocol.remove(&topics),
            }
            if protocol.members == 0 {
                self.protocols.remove(name);
            }
        }
    }

    /// Number of members that support a protocol.
    pub fn members_with(&self, protocol: &str) -> usize {
        self.protocols.get(protocol).map_or(0, |protocol| protocol.members)
    }

    /// The protocols that exactly `members` members support.
    pub fn supported_by(&self, members: usize) -> impl Iterator<Item = &str> {
        let known = self.protocols.iter().filter(move |(_, protocol)| protocol.members == members);
        known.map(|(name, _)| name.as_str())
    }

    /// The topics that members name under a protocol; `None` if the metadata of some cannot be read.
    pub fn read_topics(&self, protocol: &str) -> Option<ReadTopics> {
        let protocol = self.protocols.get(protocol).filter(|protocol| protocol.unclear == 0)?;
        let bytes = protocol.topics.keys().map(|topic| topic_bytes(topic.len())).sum();
        Some(ReadTopics { topics: protocol.topics.clone(), bytes })
    }

    pub fn held_bytes(&self) -> usize {
        self.bytes
    }

    /// Number of bytes that the topics take more, and less, if a member sends these protocols. `before` is the member
    /// as it is now, if it exists.
    pub fn change<'a>(
        &self,
        before: Option<&Member>,
        protocol_type: &str,
        protocols: impl Iterator<Item = (&'a String, &'a Bytes)>,
    ) -> (usize, usize) {
        let before = before
            .map(|member| topics_by_protocol(&member.protocol_type, member.protocols()))
            .unwrap_or_default();
        let after = topics_by_protocol(protocol_type, protocols);
        let unknown = Protocol::default();
        let protocol = |name: &str| self.protocols.get(name).unwrap_or(&unknown);
        let is_other = |name: &str| before.get(name) != after.get(name);
        let mut more = 0;
        let mut less = 0;
        for (name, topics) in after.iter().filter(|(name, _)| is_other(name)) {
            more += topics.as_ref().map_or(0, |topics| protocol(name).growth(topics));
        }
        for (name, topics) in before.iter().filter(|(name, _)| is_other(name)) {
            let instead = after.get(name).and_then(Option::as_ref);
            less += topics.as_ref().map_or(0, |topics| protocol(name).shrinkage(topics, instead));
        }
        (more, less)
    }
}

impl Protocol {
    /// Counts a member that names these topics. Returns by how many bytes the memory grows.
    fn add(&mut self, topics: Topics) -> usize {
        if let Some(members) = self.lists.get_mut(&topics) {
            *members += 1;
            return 0;
        }
        let mut bytes = list_bytes(topics.size_in_bytes());
        let all = Arc::make_mut(&mut self.topics);
        for topic in topics.iter() {
            match all.get_mut(topic) {
                Some(lists) => *lists += 1,
                None => {
                    all.insert(topic.to_owned(), 1);
                    bytes += topic_bytes(topic.len());
                }
            }
        }
        self.lists.insert(topics, 1);
        bytes
    }

    /// Removes a member that named these topics. Returns by how many bytes the memory shrinks.
    fn remove(&mut self, topics: &Topics) -> usize {
        if let Some(members) = self.lists.get_mut(topics).filter(|members| **members > 1) {
            *members -= 1;
            return 0;
        }
        self.lists.remove(topics);
        let mut bytes = list_bytes(topics.size_in_bytes());
        let all = Arc::make_mut(&mut self.topics);
        for topic in topics.iter() {
            match all.get_mut(topic) {
                Some(lists) if *lists > 1 => *lists -= 1,
                _ => {
                    all.remove(topic);
                    bytes += topic_bytes(topic.len());
                }
            }
        }
        bytes
    }

    /// What [`Protocol::add`] would return.
    fn growth(&self, topics: &Topics) -> usize {
        if self.lists.contains_key(topics) {
            return 0;
        }
        let new = topics.iter().filter(|topic| !self.topics.contains_key(*topic));
        list_bytes(topics.size_in_bytes()) + new.map(|topic| topic_bytes(topic.len())).sum::<usize>()
    }

    /// What [`Protocol::remove`] would return if the member subscribed to others `instead`.
    fn shrinkage(&self, topics: &Topics, instead: Option<&Topics>) -> usize {
        if self.lists.get(topics).is_some_and(|members| *members > 1) {
            return 0;
        }
        let stay: BTreeSet<&str> = instead.into_iter().flat_map(Topics::iter).collect();
        let gone = topics.iter().filter(|topic| self.topics.get(*topic) == Some(&1) && !stay.contains(topic));
        list_bytes(topics.size_in_bytes()) + gone.map(|topic| topic_bytes(topic.len())).sum::<usize>()
    }
}

#[cfg(test)]
mod tests {
    use klamm_wire::consumer_protocol::CONSUMER_PROTOCOL_TYPE;

    use super::*;
    use crate::group::classic::group::subscription::TOPICS_MAX;
    use crate::group::classic::group::subscription::tests::subscription;
    use crate::group::records::classic::MemberMetadata;

    fn member(protocols: &[(&str, Bytes)]) -> Member {
        let record = MemberMetadata::default();
        let mut member = Member::from_record(record, CONSUMER_PROTOCOL_TYPE, "");
        member.protocols =
            protocols.iter().map(|(name, metadata)| ((*name).to_owned(), metadata.clone())).collect();
        member
    }

    fn growth(known: &SupportedProtocols, member: &Member) -> usize {
        known.change(None, &member.protocol_type, member.protocols()).0
    }

    #[test]
    fn all_protocols_of_a_consumer_share_what_it_may_name() {
        let many = subscription(&vec!["t"; TOPICS_MAX - 1]);
        let mut known = SupportedProtocols::default();
        known.add(&member(&[("a", many.clone()), ("b", many), ("c", subscription(&["t"]))]));
        assert_eq!(["a", "b", "c"].map(|name| known.read_topics(name).is_some()), [true, false, true]);
    }

    #[test]
    fn topics_are_read_until_the_last_who_names_them_goes() {
        let mut known = SupportedProtocols::default();
        let [one, two] =
            [member(&[("a", subscription(&["t", "u"]))]), member(&[("a", subscription(&["u", "v"]))])];
        let names = |known: &SupportedProtocols| {
            ["t", "u", "v"].map(|topic| known.read_topics("a").is_some_and(|read| read.contains(topic)))
        };
        let bytes = growth(&known, &one);
        known.add(&one);
        assert_eq!((known.held_bytes(), growth(&known, &one)), (bytes, 0));
        known.add(&one);
        known.add(&two);
        known.remove(&one);
        assert_eq!(names(&known), [true, true, true]);
        known.remove(&one);
        assert_eq!(names(&known), [false, true, true]);
        known.remove(&two);
        assert_eq!(known, SupportedProtocols::default());
    }

    #[test]
    fn the_order_of_topics_does_not_count_and_each_costs_once() {
        let mut known = SupportedProtocols::default();
        let names: Vec<String> = (0..100).map(|number| format!("topic-{number}")).collect();
        let mut names: Vec<&str> = names.iter().map(String::as_str).collect();
        known.add(&member(&[("a", subscription(&names))]));
        let bytes = known.held_bytes();
        for _ in 0..10 {
            names.rotate_left(1);
            let other = member(&[("a", subscription(&names))]);
            assert_eq!(growth(&known, &other), 0);
            known.add(&other);
        }
        assert_eq!(known.held_bytes(), bytes);
        let fewer = member(&[("a", subscription(&names[1..]))]);
        let growth = growth(&known, &fewer);
        assert!(growth < bytes / 8, "a list of topics that are known: {growth} of {bytes} bytes");
        known.add(&fewer);
        assert_eq!(known.held_bytes(), bytes + growth);
    }

    #[test]
    fn a_change_is_measured_before_it_is_made() {
        let of = |topics: &[&str]| member(&[("a", subscription(topics)), ("b", subscription(&topics[..1]))]);
        let all = [of(&["t"]), of(&["t", "u"]), of(&["u", "v", "w"]), member(&[("b", Bytes::new())])];
        for (before, after) in all.iter().flat_map(|before| all.iter().map(move |after| (before, after))) {
            for other in &all {
                let mut known = SupportedProtocols::default();
                known.add(other);
                known.add(before);
                let bytes = known.held_bytes();
                let (more, less) = known.change(Some(before), &after.protocol_type, after.protocols());
                known.remove(before);
                known.add(after);
                assert_eq!(known.held_bytes() + less, bytes + more, "{before:?} says {after:?}");
            }
        }
    }
}
