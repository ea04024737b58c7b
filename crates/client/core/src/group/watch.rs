//! Changes of topics that make a group rebalance (Kafka: `ConsumerCoordinator.rejoinNeededOrPending`).
//!
//! The consumer keeps the metadata of these topics up to date; each response is compared with the last assignment.

use std::collections::{BTreeMap, BTreeSet};

use crate::consumer::Interest;
use crate::{Cluster, Consumer};

/// The topics that a member wants.
pub enum Subscription {
    Topics(BTreeSet<String>),
    /// Every topic with a name that this function accepts.
    Matching(Box<dyn Fn(&str) -> bool + Send + Sync>),
    /// Every topic whose whole name matches this regular expression, which the coordinator does: in the syntax of RE2,
    /// and only with [`GroupProtocol::Consumer`](super::GroupProtocol::Consumer) (Kafka: `SubscriptionPattern`).
    Regex(String),
}

/// What a member subscribes to.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Topics {
    pub names: BTreeSet<String>,
    /// The coordinator matches this expression.
    pub regex: Option<String>,
}

/// A member's topics, and the metadata with which it has joined.
pub struct Watch {
    subscription: Subscription,
    exclude_internal_topics: bool,
    /// The topics of its last JoinGroup request.
    topics: BTreeSet<String>,
    /// If the member is the leader: number of partitions of each topic that it has assigned.
    shared: Option<BTreeMap<String, i32>>,
    /// Version of the metadata that was compared last.
    seen: u64,
    /// A pattern needs metadata that is newer than this response.
    awaited: Option<u64>,
}

impl Watch {
    pub fn new(subscription: Subscription, exclude_internal_topics: bool) -> Watch {
        Watch {
            subscription,
            exclude_internal_topics,
            topics: BTreeSet::new(),
            shared: None,
            seen: 0,
            awaited: None,
        }
    }

    pub fn subscribe(&mut self, subscription: Subscription) {
        self.subscription = subscription;
        self.awaited = None;
    }

    /// The topics whose metadata the member needs: its own, and as the leader those of all members.
    pub fn interest(&self) -> Interest {
        match &self.subscription {
            Subscription::Topics(topics) => {
                let shared = self.shared.iter().flat_map(BTreeMap::keys);
                Interest::Named(topics.iter().chain(shared).cloned().collect())
            }
            Subscription::Matching(_) => Interest::All,
            Subscription::Regex(_) => Interest::Assigned,
        }
    }

    /// The topics to join with. `None` while a pattern waits for new metadata: members that compare it with the same
    /// state of the cluster need fewer rounds.
    pub fn topics(&mut self, consumer: &mut Consumer) -> Option<Topics> {
        if let Subscription::Matching(_) = self.subscription {
            let updates = consumer.metadata_updates();
            let awaited = *self.awaited.get_or_insert(updates);
            if updates <= awaited {
                consumer.watch(Interest::All);
                consumer.refresh_metadata();
                return None;
            }
        }
        self.awaited = None;
        self.seen = consumer.cluster().metadata_version();
        let topics = self.matched(consumer.cluster());
        consumer.watch(self.interest());
        Some(topics)
    }

    /// The topics that it matches by now.
    pub fn matched(&mut self, cluster: &Cluster) -> Topics {
        self.topics = self.wanted(cluster);
        let regex = match &self.subscription {
            Subscription::Regex(regex) => Some(regex.clone()),
            Subscription::Topics(_) | Subscription::Matching(_) => None,
        };
        Topics { names: self.topics.clone(), regex }
    }

    fn wanted(&self, cluster: &Cluster) -> BTreeSet<String> {
        let matches = match &self.subscription {
            Subscription::Topics(topics) => return topics.clone(),
            Subscription::Regex(_) => return BTreeSet::new(),
            Subscription::Matching(matches) => matches,
        };
        let topics = cluster.known_topics().into_iter();
        let topics = topics.filter(|topic| !topic.is_internal || !self.exclude_internal_topics);
        topics.filter(|topic| matches(&topic.name)).map(|topic| topic.name.clone()).collect()
    }

    /// The member has joined; `shared` is what it has assigned as the leader.
    pub fn joined(&mut self, shared: Option<BTreeMap<String, i32>>) {
        self.shared = shared;
        self.seen = 0;
    }

    /// Whether metadata that has arrived since the last call requires a rebalance.
    pub fn has_changed(&mut self, consumer: &Consumer) -> bool {
        let cluster = consumer.cluster();
        let version = cluster.metadata_version();
        if version == std::mem::replace(&mut self.seen, version) {
            return false;
        }
        if matches!(self.subscription, Subscription::Matching(_)) && self.wanted(cluster) != self.topics {
            return true;
        }
        let Some(shared) = &self.shared else { return false };
        let count = |name: &String| {
            let count = cluster.known_topic(name)?.partitions.len();
            Some((name.clone(), i32::try_from(count).ok()?))
        };
        let counts: BTreeMap<String, i32> = shared.keys().chain(&self.topics).filter_map(count).collect();
        counts != *shared
    }
}
