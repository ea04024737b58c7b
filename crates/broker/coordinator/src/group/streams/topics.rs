//! Numbers of partitions of a topology's internal topics, and of its tasks (Kafka: `InternalTopicManager`).
//!
//! The numbers must be those that Kafka computes, because either broker refuses existing topics with other ones.
//!
//! 1. A repartition topic has the number that the topology gives, or else the largest one among the inputs of a
//!    subtopology that writes it.
//! 2. Repartition topics that are joined with other topics get the number of those.
//! 3. A subtopology has as many tasks as its largest input has partitions, and its changelogs have one partition for each.

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::ErrorCode;
use klamm_wire::create_topics::{CreatableTopic, CreatableTopicConfig};
use klamm_wire::streams_group_heartbeat::response::Status;

use super::java_order::{bucket, buckets_for};
use super::status::{StatusCode, listed, shortened};
use super::topology::{Topology, inputs, internal_topics};
use crate::group::metadata::GroupMetadata;
use crate::group::records::streams::streams_group_topology::{CopartitionGroup, Subtopology, TopicInfo};
use crate::group::refusal::Refusal;

/// A topology compared with the topics of the cluster.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Layout {
    /// Why no tasks are assigned.
    pub obstacle: Option<Status>,
    /// Number of tasks of each subtopology, by position. Empty unless all numbers are known.
    pub tasks: Vec<i32>,
    /// Number of partitions that each internal topic must have.
    pub partitions: BTreeMap<String, i32>,
}

enum Failure {
    /// Changes of topics can resolve it.
    Topics(Status),
    Topology(String),
}

impl Layout {
    /// # Errors
    /// STREAMS_INVALID_TOPOLOGY if no topics could satisfy the topology.
    pub fn of(
        topology: &Topology,
        metadata: &dyn GroupMetadata,
        tasks_max: usize,
    ) -> Result<Layout, Refusal> {
        let counts = Counts { metadata, decided: BTreeMap::new() };
        match counts.layout(topology, tasks_max) {
            Ok(layout) => Ok(layout),
            Err(Failure::Topics(status)) => Ok(Layout { obstacle: Some(status), ..Layout::default() }),
            Err(Failure::Topology(why)) => Err(Refusal::new(ErrorCode::StreamsInvalidTopology, why)),
        }
    }

    pub fn is_ready(&self) -> bool {
        self.obstacle.is_none()
    }

    /// The internal topics that must be created.
    pub fn missing(&self, topology: &Topology, metadata: &dyn GroupMetadata) -> Vec<CreatableTopic> {
        if self.is_ready() {
            return Vec::new();
        }
        let mut seen = BTreeSet::new();
        let topics = topology.subtopologies.iter().flat_map(internal_topics);
        let topics =
            topics.filter(|it| metadata.topic_by_name(&it.name).is_none() && seen.insert(it.name.as_str()));
        topics.filter_map(|topic| Some(creatable(topic, *self.partitions.get(&topic.name)?))).collect()
    }
}

fn creatable(topic: &TopicInfo, num_partitions: i32) -> CreatableTopic {
    let configs = topic.topic_configs.iter();
    CreatableTopic {
        name: topic.name.clone(),
        num_partitions,
        replication_factor: if topic.replication_factor == 0 { -1 } else { topic.replication_factor },
        assignments: Vec::new(),
        configs: configs
            .map(|it| CreatableTopicConfig { name: it.key.clone(), value: Some(it.value.clone()) })
            .collect(),
        ..CreatableTopic::default()
    }
}

/// Numbers of partitions while they are decided.
struct Counts<'a> {
    metadata: &'a dyn GroupMetadata,
    decided: BTreeMap<&'a str, i32>,
}

impl<'a> Counts<'a> {
    fn existing(&self, topic: &str) -> Option<i32> {
        self.metadata.topic_by_name(topic).map(|topic| topic.partitions)
    }

    /// 0 for a topic of which nothing is known.
    fn of(&self, topic: &str) -> i32 {
        self.existing(topic).or_else(|| self.decided.get(topic).copied()).unwrap_or(0)
    }

    fn layout(mut self, topology: &'a Topology, tasks_max: usize) -> Result<Layout, Failure> {
        let sources = topology.subtopologies.iter().flat_map(|it| &it.source_topics);
        let missing: BTreeSet<&str> =
            sources.map(String::as_str).filter(|it| self.existing(it).is_none()).collect();
        if !missing.is_empty() {
            let detail = format!("Source topics {} are missing.", listed(&Vec::from_iter(missing)));
            return Err(Failure::Topics(StatusCode::MissingSourceTopics.with(detail)));
        }
        let ordered = in_kafkas_order(topology);
        self.decide_repartition_topics(&ordered)?;
        self.copartition(&ordered)?;
        let tasks = self.decide_changelogs(topology, &ordered)?;
        let all: usize = tasks.iter().map(|count| count.unsigned_abs() as usize).sum();
        if all > tasks_max {
            return Err(incorrect(format!(
                "The topology needs {all} tasks, and klamm.group.streams.max.tasks allows {tasks_max}."
            )));
        }
        let mut partitions = BTreeMap::new();
        let mut missing = BTreeSet::new();
        for TopicInfo { name, .. } in topology.subtopologies.iter().flat_map(internal_topics) {
            let needed = self.decided.get(name.as_str()).copied().unwrap_or(0);
            match self.existing(name) {
                None => _ = missing.insert(name.as_str()),
                Some(found) if found != needed => {
                    let why = format!(
                        "Internal topic {name} has {found} partitions, and the topology needs {needed}."
                    );
                    return Err(incorrect(why));
                }
                Some(_) => {}
            }
            partitions.insert(name.clone(), needed);
        }
        let missing = Vec::from_iter(missing);
        let detail =
            (!missing.is_empty()).then(|| format!("Internal topics are missing: {}", listed(&missing)));
        Ok(Layout {
            obstacle: detail.map(|it| StatusCode::MissingInternalTopics.with(it)),
            tasks,
            partitions,
        })
    }

    /// Kafka passes over the subtopologies until nothing changes, and one decides as soon as any of its inputs is known.
    /// Here only those are visited again whose input has become known, in the same order.
    fn decide_repartition_topics(&mut self, ordered: &[&'a Subtopology]) -> Result<(), Failure> {
        let mut readers: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        for (position, subtopology) in ordered.iter().enumerate() {
            for topic in &subtopology.repartition_source_topics {
                readers.entry(&topic.name).or_default().push(position);
                if topic.partitions != 0 {
                    self.decided.insert(&topic.name, topic.partitions);
                }
            }
        }
        let mut visits: BTreeSet<(usize, usize)> = (0..ordered.len()).map(|position| (0, position)).collect();
        let mut has_decided = vec![false; ordered.len()];
        while let Some((pass, position)) = visits.pop_first() {
            let it = ordered[position];
            let repartitioned = it.repartition_source_topics.iter();
            let known = repartitioned.filter_map(|topic| self.decided.get(topic.name.as_str()).copied());
            let known = known.chain(it.source_topics.iter().map(|topic| self.of(topic)));
            let Some(count) = (!has_decided[position]).then(|| known.max()).flatten() else { continue };
            has_decided[position] = true;
            for sink in it.repartition_sink_topics.iter().map(String::as_str) {
                if !self.decided.contains_key(sink) {
                    self.decided.insert(sink, count);
                    let waiting = readers.get(sink).into_iter().flatten();
                    visits.extend(waiting.map(|&reader| (pass + usize::from(reader <= position), reader)));
                }
            }
        }
        let sinks = ordered.iter().flat_map(|it| &it.repartition_sink_topics).map(String::as_str);
        match sinks.chain(readers.keys().copied()).find(|topic| !self.decided.contains_key(topic)) {
            Some(topic) => Err(Failure::Topology(format!(
                "Repartition topic {topic} has no number of partitions: nothing writes it, or it is part of a cycle."
            ))),
            None => Ok(()),
        }
    }

    fn copartition(&mut self, ordered: &[&'a Subtopology]) -> Result<(), Failure> {
        let mut is_fixed: BTreeMap<&str, bool> = BTreeMap::new();
        for topic in ordered.iter().flat_map(|it| &it.repartition_source_topics) {
            *is_fixed.entry(&topic.name).or_default() |= topic.partitions != 0;
        }
        // Kafka compares all fixed topics of the topology, also those outside of the joined ones.
        let fixed: Vec<&str> =
            is_fixed.iter().filter(|(_, is_fixed)| **is_fixed).map(|(it, _)| *it).collect();
        let mut of_fixed = None;
        for (subtopology, group) in
            ordered.iter().flat_map(|it| it.copartition_groups.iter().map(move |g| (*it, g)))
        {
            let (internal, sources): (Vec<&str>, Vec<&str>) =
                joined(subtopology, group).partition(|topic| is_fixed.contains_key(topic));
            let count = match of_fixed {
                _ if !sources.is_empty() => self.common_count(&sources)?,
                _ if fixed.is_empty() || internal.is_empty() => {
                    internal.iter().map(|topic| self.of(topic)).max().unwrap_or(0)
                }
                Some(count) => count,
                None => *of_fixed.insert(self.common_count(&fixed)?),
            };
            for topic in internal {
                let own = self.of(topic);
                if is_fixed[&topic] && own != count {
                    let why = format!(
                        "Repartition topic {topic} has {own} partitions, and joined topics have {count}."
                    );
                    return Err(incorrect(why));
                }
                if !is_fixed[&topic] {
                    self.decided.insert(topic, count);
                }
            }
        }
        Ok(())
    }

    /// The number of partitions that all of these topics have. There is at least one.
    fn common_count(&self, topics: &[&str]) -> Result<i32, Failure> {
        let first = topics[0];
        let count = self.of(topics[0]);
        match topics.iter().find(|topic| self.of(topic) != count) {
            Some(other) => Err(incorrect(format!(
                "Joined topics need the same number of partitions: {first} has {count}, and {other} has {}.",
                self.of(other)
            ))),
            None => Ok(count),
        }
    }

    /// Returns the numbers of tasks.
    fn decide_changelogs(
        &mut self,
        topology: &Topology,
        ordered: &[&'a Subtopology],
    ) -> Result<Vec<i32>, Failure> {
        let mut tasks = vec![0; ordered.len()];
        for it in ordered {
            let Some(count) = inputs(it).map(|topic| self.of(topic)).max().filter(|count| *count > 0) else {
                let id = shortened(&it.subtopology_id);
                return Err(Failure::Topology(format!("Subtopology {id} reads no topic.")));
            };
            self.decided.extend(it.state_changelog_topics.iter().map(|topic| (topic.name.as_str(), count)));
            topology.position(&it.subtopology_id).into_iter().for_each(|position| tasks[position] = count);
        }
        Ok(tasks)
    }
}

fn incorrect(detail: String) -> Failure {
    Failure::Topics(StatusCode::IncorrectlyPartitionedTopics.with(detail))
}

/// The topics of a group that must have the same number of partitions. Requests with other indexes are refused.
fn joined<'a>(it: &'a Subtopology, group: &'a CopartitionGroup) -> impl Iterator<Item = &'a str> {
    let indexes = |indexes: &'a [i16]| indexes.iter().filter_map(|index| usize::try_from(*index).ok());
    let sources = indexes(&group.source_topics).filter_map(|index| it.source_topics.get(index));
    let internal =
        indexes(&group.repartition_source_topics).filter_map(|index| it.repartition_source_topics.get(index));
    sources.chain(internal.map(|topic| &topic.name)).map(String::as_str)
}

/// The order of Java's `HashMap` by id. Clients send the subtopologies sorted, which decides among those of one bucket.
fn in_kafkas_order(topology: &Topology) -> Vec<&Subtopology> {
    let mut ordered: Vec<&Subtopology> = topology.subtopologies.iter().collect();
    let buckets = buckets_for(ordered.len());
    ordered.sort_by_cached_key(|it| bucket(&it.subtopology_id, buckets));
    ordered
}
