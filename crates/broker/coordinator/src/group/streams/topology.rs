//! The topology of an application: its subtopologies with their topics (Kafka: `StreamsTopology`).

use std::collections::{BTreeMap, BTreeSet};

use klamm_wire::streams_group_heartbeat::request;

use crate::group::consumer::hash::metadata_hash;
use crate::group::metadata::GroupMetadata;
use crate::group::records::streams::StreamsGroupTopologyValue;
use crate::group::records::streams::streams_group_topology::{
    CopartitionGroup, Subtopology, TopicConfig, TopicInfo,
};

/// Memory of a subtopology, and of an entry in one of its lists, besides the texts.
const SUBTOPOLOGY_BYTES: usize = 400;
const ENTRY_BYTES: usize = 100;

#[derive(Clone, Debug, PartialEq)]
pub struct Topology {
    pub epoch: i32,
    /// Sorted by id.
    pub subtopologies: Vec<Subtopology>,
    /// The position of the subtopology that reads a topic.
    readers: BTreeMap<String, usize>,
    bytes: usize,
}

impl Topology {
    pub fn from_record(value: StreamsGroupTopologyValue) -> Topology {
        let StreamsGroupTopologyValue { epoch, mut subtopologies } = value;
        subtopologies.sort_by(|a, b| a.subtopology_id.cmp(&b.subtopology_id));
        let mut readers = BTreeMap::new();
        for (position, subtopology) in subtopologies.iter().enumerate() {
            readers.extend(inputs(subtopology).map(|topic| (topic.clone(), position)));
        }
        let bytes = subtopologies.iter().map(held_bytes).sum();
        Topology { epoch, subtopologies, readers, bytes }
    }

    pub fn from_request(topology: &request::Topology) -> Topology {
        let subtopologies = topology.subtopologies.iter().map(stored).collect();
        Topology::from_record(StreamsGroupTopologyValue { epoch: topology.epoch, subtopologies })
    }

    pub fn to_record(&self) -> StreamsGroupTopologyValue {
        StreamsGroupTopologyValue { epoch: self.epoch, subtopologies: self.subtopologies.clone() }
    }

    /// The position of a subtopology.
    pub fn position(&self, id: &str) -> Option<usize> {
        self.subtopologies.binary_search_by(|it| it.subtopology_id.as_str().cmp(id)).ok()
    }

    /// The subtopology that reads a source topic or a repartition topic.
    pub fn reader_of(&self, topic: &str) -> Option<&Subtopology> {
        self.readers.get(topic).map(|position| &self.subtopologies[*position])
    }

    /// Hash of those input and changelog topics that exist.
    pub fn metadata_hash(&self, metadata: &dyn GroupMetadata) -> i64 {
        let changelogs = self.subtopologies.iter().flat_map(|it| &it.state_changelog_topics);
        let names: BTreeSet<&String> = self.readers.keys().chain(changelogs.map(|it| &it.name)).collect();
        metadata_hash(names.into_iter(), metadata)
    }

    /// Includes what is derived from the topology and kept with it.
    pub fn held_bytes(&self) -> usize {
        self.bytes
    }
}

/// The topics that a subtopology reads.
pub fn inputs(subtopology: &Subtopology) -> impl Iterator<Item = &String> {
    subtopology.source_topics.iter().chain(subtopology.repartition_source_topics.iter().map(|it| &it.name))
}

/// The topics that the broker creates for a subtopology.
pub fn internal_topics(subtopology: &Subtopology) -> impl Iterator<Item = &TopicInfo> {
    subtopology.repartition_source_topics.iter().chain(&subtopology.state_changelog_topics)
}

fn held_bytes(it: &Subtopology) -> usize {
    let names = it.source_topics.iter().chain(&it.source_topic_regex).chain(&it.repartition_sink_topics);
    let names = names.chain(internal_topics(it).map(|topic| &topic.name));
    let configs = internal_topics(it).flat_map(|topic| &topic.topic_configs);
    let indexes = |group: &CopartitionGroup| {
        group.source_topics.len() + group.source_topic_regex.len() + group.repartition_source_topics.len()
    };
    SUBTOPOLOGY_BYTES
        + it.subtopology_id.len()
        + names.map(|name| 3 * (ENTRY_BYTES + name.len())).sum::<usize>()
        + configs.map(|config| ENTRY_BYTES + config.key.len() + config.value.len()).sum::<usize>()
        + it.copartition_groups.iter().map(|group| 2 * (ENTRY_BYTES + indexes(group))).sum::<usize>()
}

fn stored(it: &request::Subtopology) -> Subtopology {
    let config = |it: &request::KeyValue| TopicConfig { key: it.key.clone(), value: it.value.clone() };
    let topic = |it: &request::TopicInfo| TopicInfo {
        name: it.name.clone(),
        partitions: it.partitions,
        replication_factor: it.replication_factor,
        topic_configs: it.topic_configs.iter().map(config).collect(),
    };
    let topics = |topics: &[request::TopicInfo]| topics.iter().map(topic).collect();
    let group = |it: &request::CopartitionGroup| CopartitionGroup {
        source_topics: it.source_topics.clone(),
        source_topic_regex: it.source_topic_regex.clone(),
        repartition_source_topics: it.repartition_source_topics.clone(),
    };
    Subtopology {
        subtopology_id: it.subtopology_id.clone(),
        source_topics: it.source_topics.clone(),
        source_topic_regex: it.source_topic_regex.clone(),
        state_changelog_topics: topics(&it.state_changelog_topics),
        repartition_sink_topics: it.repartition_sink_topics.clone(),
        repartition_source_topics: topics(&it.repartition_source_topics),
        copartition_groups: it.copartition_groups.iter().map(group).collect(),
    }
}
