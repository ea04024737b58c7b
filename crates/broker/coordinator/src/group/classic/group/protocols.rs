//! What the members of a group have in common: protocols, and the topics that they read.

use std::collections::{BTreeMap, BTreeSet};

use klamm_wire::join_group::JoinGroupRequestProtocol;

use super::supported_protocols::ReadTopics;
use super::{ClassicGroup, ClassicGroupState};

impl ClassicGroup {
    /// The protocol that most members prefer among those that all support; `None` without members. Of several, it is the
    /// first by name.
    pub fn select_protocol(&self) -> Option<String> {
        let candidates: BTreeSet<&str> = self.supported_protocols.supported_by(self.members.len()).collect();
        let mut votes = BTreeMap::<&str, usize>::new();
        for vote in self.members.values().filter_map(|member| member.vote(&candidates)) {
            *votes.entry(vote).or_insert(0) += 1;
        }
        let most = votes.values().max()?;
        votes.iter().find(|(_, count)| *count == most).map(|(name, _)| (*name).to_owned())
    }

    /// Whether a client with these protocols can become a member.
    pub fn supports(&self, protocol_type: &str, protocols: &[JoinGroupRequestProtocol]) -> bool {
        if self.state == ClassicGroupState::Empty {
            return !protocol_type.is_empty() && !protocols.is_empty();
        }
        self.protocol_type.as_deref() == Some(protocol_type)
            && protocols.iter().any(|protocol| self.all_know(&protocol.name))
    }

    fn all_know(&self, protocol: &str) -> bool {
        self.supported_protocols.members_with(protocol) == self.members.len()
    }

    /// Whether the members of the last generation read a topic. If that is unknown, they may read every topic (Kafka:
    /// `ClassicGroup.isSubscribedToTopic`).
    pub fn reads(&self, topic: &str) -> bool {
        match &self.read_topics {
            Some(read) => read.contains(topic),
            None => self.uses_consumer_protocol(),
        }
    }

    /// Whether it is known which topics the members of the last generation read.
    pub fn knows_subscriptions(&self) -> bool {
        self.read_topics.is_some()
    }

    /// The topics that the members read now (Kafka: `ClassicGroup.computeSubscribedTopics`).
    pub(super) fn topics_of_members(&self) -> Option<ReadTopics> {
        match &self.protocol_name {
            _ if !self.uses_consumer_protocol() => None,
            _ if self.members.is_empty() => Some(ReadTopics::default()),
            Some(protocol) if self.all_know(protocol) => self.supported_protocols.read_topics(protocol),
            _ => None,
        }
    }
}
