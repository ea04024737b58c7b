//! Sets and removes Kafka's throttles of replication (KIP-73). Values that others have set stay as they are.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use klamm_base::TopicPartition;

use super::{LIST_BYTES_MAX, Resource, SettingChange, Step};
use crate::{BrokerState, Cause, Cluster, Obstacle, RunningMove};

/// Settings of a broker: the bytes per second that it sends as a leader, and receives as a follower.
pub const RATES: [&str; 2] = ["leader.replication.throttled.rate", "follower.replication.throttled.rate"];
/// Settings of a topic: the replicas that are throttled as leaders, and as followers.
pub const THROTTLED_REPLICAS: [&str; 2] =
    ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];

/// The [`THROTTLED_REPLICAS`] of the topics that a step changes.
#[derive(Default)]
pub(super) struct Lists(BTreeMap<Arc<str>, [Vec<String>; 2]>);

impl Lists {
    fn of(&mut self, cluster: &Cluster, topic: &Arc<str>) -> &mut [Vec<String>; 2] {
        self.0.entry(topic.clone()).or_insert_with(|| stored(cluster, topic))
    }

    pub fn has_room(&mut self, cluster: &Cluster, topic: &Arc<str>) -> bool {
        let length = |list: &Vec<String>| list.iter().map(|entry| entry.len() + 1).sum::<usize>();
        self.of(cluster, topic).iter().all(|list| length(list) <= LIST_BYTES_MAX)
    }

    /// Throttles the replicas of a partition on these leaders and followers. Returns those that were not throttled yet.
    pub fn add(&mut self, cluster: &Cluster, id: &TopicPartition, brokers: [&[i32]; 2]) -> [Vec<i32>; 2] {
        let mut added = [Vec::new(), Vec::new()];
        for ((list, brokers), added) in self.of(cluster, &id.topic).iter_mut().zip(brokers).zip(&mut added) {
            for &broker in brokers {
                let entry = format!("{}:{broker}", id.partition);
                if !list.iter().any(|other| other == "*" || *other == entry) {
                    list.push(entry);
                    added.push(broker);
                }
            }
        }
        added
    }

    pub fn remove(&mut self, cluster: &Cluster, ended: &RunningMove) {
        let TopicPartition { topic, partition } = &ended.partition;
        for (list, brokers) in self.of(cluster, topic).iter_mut().zip(&ended.throttled) {
            brokers.iter().for_each(|broker| list.retain(|entry| *entry != format!("{partition}:{broker}")));
        }
    }

    pub fn write(self, cluster: &Cluster, step: &mut Step) {
        for (topic, lists) in self.0 {
            for ((name, list), before) in
                THROTTLED_REPLICAS.into_iter().zip(lists).zip(stored(cluster, &topic))
            {
                if list != before {
                    let value = (!list.is_empty()).then(|| list.join(","));
                    step.settings.push(SettingChange {
                        resource: Resource::Topic(topic.clone()),
                        name,
                        value,
                    });
                }
            }
        }
    }
}

fn stored(cluster: &Cluster, topic: &str) -> [Vec<String>; 2] {
    let entries = |text: &String| {
        text.split(',').map(str::trim).filter(|it| !it.is_empty()).map(str::to_owned).collect()
    };
    cluster.topic(topic).map(|topic| topic.throttled.each_ref().map(entries)).unwrap_or_default()
}

/// Gives the brokers of the running moves this rate, and removes it from the others.
pub(super) fn set_rates(cluster: &Cluster, rate: i64, step: &mut Step) {
    let moving = step.state.moves.iter().flat_map(|running| running.from.iter().chain(&running.to));
    let wanted: BTreeSet<i32> = moving.copied().collect();
    let before = std::mem::take(&mut step.state.rates);
    let is_registered = |id: i32| cluster.broker(id).is_some_and(|it| it.state != BrokerState::Unregistered);
    // A later broker with the same id would inherit the rates.
    for &id in before.keys().filter(|id| !is_registered(**id)) {
        step.settings.extend(RATES.map(|name| SettingChange {
            resource: Resource::Broker(id),
            name,
            value: None,
        }));
    }
    for broker in cluster.brokers.iter().filter(|broker| is_registered(broker.id)) {
        let own = before.get(&broker.id).map(i64::to_string);
        let is_foreign = |value: &Option<String>| value.is_some() && *value != own;
        // A broker that is down keeps what it has while a move names it.
        let rate = match wanted.contains(&broker.id) {
            true if broker.is_active() => Some(rate),
            true => before.get(&broker.id).copied(),
            false => None,
        };
        let foreign =
            RATES.into_iter().zip(&broker.rates).find(|(_, value)| rate.is_some() && is_foreign(value));
        let cause = |(setting, _)| Cause::Throttled { broker: broker.id, setting };
        step.status.obstacles.extend(foreign.map(cause).map(Obstacle::general));
        for (name, value) in RATES.into_iter().zip(&broker.rates).filter(|(_, value)| !is_foreign(value)) {
            step.state.rates.extend(rate.map(|rate| (broker.id, rate)));
            let wanted = rate.map(|rate| rate.to_string());
            if *value != wanted {
                step.settings.push(SettingChange {
                    resource: Resource::Broker(broker.id),
                    name,
                    value: wanted,
                });
            }
        }
    }
}
