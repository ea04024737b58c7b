//! Names of the parts of the image that a range of records has changed.

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::Uuid;

use crate::image::{ConfigResource, MetadataImage};

/// Changed partitions of a topic. The images before and after show whether the topic is new or deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TopicChange {
    pub partitions: BTreeSet<i32>,
}

/// Names of the changed parts. A part may be equal in both images, as after an aborted transaction.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Changes {
    pub topics: BTreeMap<Uuid, TopicChange>,
    /// The topics that a record has deleted.
    pub deleted_topics: BTreeSet<Uuid>,
    /// A snapshot has replaced the image, so the records that explain the differences are unknown.
    pub has_snapshot: bool,
    pub brokers: BTreeSet<i32>,
    pub controllers: BTreeSet<i32>,
    pub configs: BTreeSet<ConfigResource>,
    pub features: bool,
    pub producer_ids: bool,
    /// Access control entries, SCRAM credentials, client quotas or delegation tokens.
    pub kept: bool,
}

impl Changes {
    pub fn is_empty(&self) -> bool {
        *self == Changes::default()
    }

    pub(crate) fn topic(&mut self, topic_id: Uuid) {
        self.topics.entry(topic_id).or_default();
    }

    pub(crate) fn partition(&mut self, topic_id: Uuid, partition: i32) {
        self.topics.entry(topic_id).or_default().partitions.insert(partition);
    }

    /// Marks the topics, brokers, controllers and configs that `before` contains and `after` does not as changed.
    pub(crate) fn note_removed(&mut self, before: &MetadataImage, after: &MetadataImage) {
        self.has_snapshot = true;
        for topic in before.topics.iter().filter(|topic| after.topics.by_id(topic.id).is_none()) {
            self.topic(topic.id);
            self.configs.insert(ConfigResource::topic(&*topic.name));
        }
        let brokers = before.cluster.brokers().map(|broker| broker.id);
        self.brokers.extend(brokers.filter(|id| after.cluster.broker(*id).is_none()));
        let controllers = before.cluster.controllers().map(|controller| controller.id);
        self.controllers.extend(controllers.filter(|id| after.cluster.controller(*id).is_none()));
        let configs = before.configs.iter().map(|(resource, _)| resource);
        let configs = configs.filter(|resource| after.configs.get(resource).is_empty());
        self.configs.extend(configs.cloned());
    }

    pub(crate) fn merge(&mut self, later: Changes) {
        for (topic_id, change) in later.topics {
            self.topics.entry(topic_id).or_default().partitions.extend(change.partitions);
        }
        self.deleted_topics.extend(later.deleted_topics);
        self.has_snapshot |= later.has_snapshot;
        self.brokers.extend(later.brokers);
        self.controllers.extend(later.controllers);
        self.configs.extend(later.configs);
        self.features |= later.features;
        self.producer_ids |= later.producer_ids;
        self.kept |= later.kept;
    }
}
