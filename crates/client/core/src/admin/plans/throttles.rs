//! The settings that limit the traffic of reassignments (KIP-73; Kafka: `ReassignPartitionsCommand`). Each broker has
//! rates, and each topic lists the replicas to which they apply.

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::TopicPartition;

use crate::admin::configs::{Change, Operation, Resource, ResourceType};
use crate::admin::reassignments::Reassignment;

/// Settings of a broker: the bytes per second that it sends as a leader, and receives as a follower.
pub const RATES: [&str; 2] = ["leader.replication.throttled.rate", "follower.replication.throttled.rate"];
/// Settings of a topic: the replicas that are throttled as leaders, and as followers.
pub const THROTTLED_REPLICAS: [&str; 2] =
    ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];

/// Changes of the settings of brokers or topics.
pub type Changes = BTreeMap<Resource, Vec<Change>>;

/// For each partition that moves, the brokers that have it and the brokers that copy it.
pub struct Copies(BTreeMap<TopicPartition, [Vec<i32>; 2]>);

impl Copies {
    /// The copies of the reassignments that are running.
    pub fn running(reassignments: &BTreeMap<TopicPartition, Reassignment>) -> Copies {
        let mut copies = Copies(BTreeMap::new());
        for (partition, Reassignment { replicas, adding, .. }) in reassignments {
            copies.add(partition.clone(), &without(replicas, adding), adding);
        }
        copies
    }

    /// Adds a reassignment. If it replaces one that is running, the sources stay the same.
    pub fn add(&mut self, partition: TopicPartition, current: &[i32], target: &[i32]) {
        let [sources, destinations] = self.0.entry(partition).or_insert([current.to_vec(), Vec::new()]);
        *destinations = without(target, sources);
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The brokers that send or receive.
    pub fn brokers(&self) -> BTreeSet<i32> {
        let mut brokers = BTreeSet::new();
        brokers.extend(self.0.values().flatten().flatten());
        brokers
    }

    /// Sets the [`THROTTLED_REPLICAS`] of each topic, such as `0:1,0:2` for partition 0 on the brokers 1 and 2.
    pub fn topic_changes(&self) -> Changes {
        let mut topics = BTreeMap::<&str, [BTreeSet<String>; 2]>::new();
        for (id, sides) in &self.0 {
            for (list, brokers) in topics.entry(&id.topic).or_default().iter_mut().zip(sides) {
                list.extend(brokers.iter().map(|broker| format!("{}:{broker}", id.partition)));
            }
        }
        let mut changes = Changes::new();
        for (topic, lists) in topics {
            let lists = THROTTLED_REPLICAS.into_iter().zip(lists);
            let lists = lists.map(|(key, list)| change(key, Some(Vec::from_iter(list).join(","))));
            changes.insert(Resource { kind: ResourceType::Topic, name: topic.to_owned() }, lists.collect());
        }
        changes
    }
}

/// Sets the settings `keys` of some resources to `rate`, or deletes them if it is `None`.
pub fn changes(kind: ResourceType, names: &[String], keys: &[&str], rate: Option<u64>) -> Changes {
    let mut changes = Changes::new();
    for name in names {
        let settings = keys.iter().map(|key| change(key, rate.map(|rate| rate.to_string())));
        changes.insert(Resource { kind, name: name.clone() }, settings.collect());
    }
    changes
}

fn change(key: &str, value: Option<String>) -> Change {
    let operation = if value.is_some() { Operation::Set } else { Operation::Delete };
    Change { name: key.to_owned(), operation, value }
}

/// The `brokers` that are not among `others`.
pub fn without(brokers: &[i32], others: &[i32]) -> Vec<i32> {
    brokers.iter().copied().filter(|broker| !others.contains(broker)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replicas_that_copy_are_throttled_apart_from_those_that_are_copied() {
        let partition = TopicPartition::new("a", 0);
        let moving = Reassignment { replicas: vec![1, 2, 3], adding: vec![3], removing: vec![] };
        let idle = (TopicPartition::new("a", 1), Reassignment::default());
        let mut copies = Copies::running(&BTreeMap::from([(partition.clone(), moving), idle]));
        copies.add(partition, &[9], &[2, 4]);
        let lists = copies.topic_changes().into_values().flatten().filter_map(|change| change.value);
        assert_eq!(Vec::from_iter(lists), ["0:1,0:2", "0:4"]);
        assert_eq!(copies.brokers(), BTreeSet::from([1, 2, 4]));
    }
}
