//! The brokers that have replicas or can get them.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::Serialize;

use crate::brokers::layout::Layout;

#[derive(Debug, Serialize, JsonSchema)]
pub struct TopicBrokers {
    /// The live brokers, and others that have a replica.
    pub items: Vec<TopicBroker>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct TopicBroker {
    pub id: i32,
    pub rack: Option<String>,
    pub alive: bool,
}

impl TopicBrokers {
    pub(super) fn of(layout: &Layout) -> TopicBrokers {
        let partitions = layout.topics.values().flat_map(|topic| &topic.partitions);
        let ids: BTreeSet<&i32> =
            partitions.flat_map(|partition| &partition.replicas).chain(layout.brokers.keys()).collect();
        let broker = |id: &i32| {
            let rack = layout.brokers.get(id);
            TopicBroker { id: *id, rack: rack.cloned().flatten(), alive: rack.is_some() }
        };
        TopicBrokers { items: ids.into_iter().map(broker).collect() }
    }
}
