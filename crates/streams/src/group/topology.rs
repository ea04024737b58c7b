//! The topology in a heartbeat (Kafka: `StreamThread.initBrokerTopology`). Kafka refuses a member unless it equals the
//! group's, including the order of each list.

use klamm_base::sorting::{sort, sort_by, sort_by_key};
use klamm_streams_task::Application;
use klamm_streams_task::plan::{self, TopicId, TopicKind};
use klamm_wire::streams_group_heartbeat::request::{
    CopartitionGroup, KeyValue, Subtopology, TopicInfo, Topology,
};

use crate::settings::InternalTopics;

/// Java always sends this one.
pub const EPOCH: i32 = 0;

pub fn of(application: &Application, internal: &InternalTopics) -> Topology {
    let all = application.plan.subtopologies.iter().enumerate().filter(|(_, it)| !it.is_global);
    let mut subtopologies: Vec<Subtopology> =
        all.map(|(number, it)| subtopology(application, internal, number, it)).collect();
    sort_by(&mut subtopologies, &|one, other| one.subtopology_id.cmp(&other.subtopology_id));
    Topology { epoch: EPOCH, subtopologies }
}

fn subtopology(
    application: &Application,
    internal: &InternalTopics,
    number: usize,
    plan: &plan::Subtopology,
) -> Subtopology {
    let kind = |topic: TopicId| application.plan.topics[topic.0].kind;
    let name = |topic: TopicId| application.topic(topic).to_string();
    let sorted = |mut topics: Vec<TopicId>| {
        sort_by_key(&mut topics, |topic| application.topic(*topic));
        topics.dedup();
        topics.into_iter()
    };
    let info = |topic: TopicId| TopicInfo {
        name: name(topic),
        partitions: if let TopicKind::Repartition { partitions: Some(count) } = kind(topic) {
            count
        } else {
            0
        },
        replication_factor: internal.replication_factor,
        topic_configs: internal
            .settings(kind(topic))
            .into_iter()
            .map(|(key, value)| KeyValue { key, value })
            .collect(),
    };
    let is_repartition = |topic: &TopicId| matches!(kind(*topic), TopicKind::Repartition { .. });
    let (repartitioned, inputs) = plan.sources.iter().map(|(_, topic)| *topic).partition(is_repartition);
    // Java also lists the input of a table that has no changelog of its own.
    let changelogs = plan.stores.iter().map(|store| application.store(*store).log.topic()).collect();
    let mut found = Subtopology {
        subtopology_id: number.to_string(),
        source_topics: sorted(inputs).map(name).collect(),
        source_topic_regex: Vec::new(),
        state_changelog_topics: sorted(changelogs).map(info).collect(),
        repartition_sink_topics: sorted(plan.sinks.clone()).filter(is_repartition).map(name).collect(),
        repartition_source_topics: sorted(repartitioned).map(info).collect(),
        copartition_groups: Vec::new(),
    };
    let groups = copartitioned(application).into_iter();
    found.copartition_groups = groups.filter_map(|names| indexes(&names, &found)).collect();
    found
}

/// The sets of all subtopologies, in Java's order.
fn copartitioned(application: &Application) -> Vec<Vec<&str>> {
    let all = application.plan.subtopologies.iter().flat_map(|it| &it.copartitioned);
    let mut groups: Vec<Vec<&str>> =
        all.map(|set| set.iter().map(|it| &**application.topic(*it)).collect()).collect();
    for names in &mut groups {
        let size = names.len();
        sort(names);
        sort_by_key(names, |name| bucket(hash_code(name), size));
    }
    let size = groups.iter().map(Vec::len).sum();
    sort_by_key(&mut groups, |names| {
        bucket(names.iter().fold(0, |sum, name| hash_code(name).wrapping_add(sum)), size)
    });
    groups
}

/// Java: `String.hashCode`, for ASCII.
fn hash_code(name: &str) -> u32 {
    name.bytes().fold(0, |hash, byte| hash.wrapping_mul(31).wrapping_add(byte.into()))
}

/// The place of an element in a Java `HashSet` of this size. Kafka Streams sorts all lists except these.
fn bucket(hash: u32, size: usize) -> usize {
    (hash ^ (hash >> 16)) as usize % (size * 4).div_ceil(3).next_power_of_two().max(16)
}

/// `None` if the set belongs to another subtopology.
fn indexes(names: &[&str], subtopology: &Subtopology) -> Option<CopartitionGroup> {
    let mut group = CopartitionGroup::default();
    for name in names {
        if let Some(index) = subtopology.source_topics.iter().position(|topic| topic == name) {
            group.source_topics.push(i16::try_from(index).ok()?);
        } else {
            let index = subtopology.repartition_source_topics.iter().position(|topic| topic.name == *name)?;
            group.repartition_source_topics.push(i16::try_from(index).ok()?);
        }
    }
    Some(group)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_have_the_order_of_a_java_hash_set() {
        let mut names = ["orders", "payments", "users", "clicks"];
        sort_by_key(&mut names, |name| bucket(hash_code(name), 4));
        // Printed by Java 17.
        assert_eq!(format!("[{}]", names.join(", ")), "[payments, clicks, orders, users]");
    }
}
