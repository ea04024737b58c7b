//! What the cluster has acknowledged to clients, and what must be true because of it (invariants 1, 2, 6, 25 and 61).

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::Uuid;
use klamm_metadata::MetadataImage;

use super::images::offset_of;
use super::member::CONTROLLER;

/// Name and value of the setting that clients change.
pub const SETTING: &str = "max.message.bytes";

/// A topic that a client has created.
#[derive(Debug, Default)]
pub struct Topic {
    /// Each acknowledgement of a record follows a sync.
    pub syncs: bool,
    /// Images from this offset on contain the topic.
    created: i64,
    /// Value of [`SETTING`], and the first offset whose image contains it.
    setting: Option<(String, i64)>,
    partitions: BTreeMap<i32, Partition>,
}

#[derive(Debug, Default)]
struct Partition {
    sent: BTreeSet<u64>,
    /// Value by offset, and the number of the acknowledgement.
    acknowledged: BTreeMap<i64, (u64, u64)>,
}

/// A moment in the run, taken when a request is sent.
#[derive(Clone, Copy, Debug, Default)]
pub struct Moment {
    acknowledgements: u64,
    power_cuts: u64,
}

/// What the cluster has acknowledged to its clients.
#[derive(Debug, Default)]
pub struct Promises {
    pub topics: BTreeMap<String, Topic>,
    /// Ids of deleted topics, and the first offset whose image does not contain them.
    deleted: Vec<(Uuid, i64)>,
    producer_ids: BTreeSet<i64>,
    now: Moment,
}

impl Promises {
    pub fn now(&self) -> Moment {
        self.now
    }

    pub fn acknowledged_records(&self) -> u64 {
        self.now.acknowledgements
    }

    pub fn producer_ids(&self) -> usize {
        self.producer_ids.len()
    }

    /// Topics and their partitions, in order.
    pub fn partitions(&self) -> Vec<(String, i32)> {
        let partitions = |(name, topic): (&String, &Topic)| {
            topic.partitions.keys().map(|index| (name.clone(), *index)).collect::<Vec<_>>()
        };
        self.topics.iter().flat_map(partitions).collect()
    }

    /// A topic is created; `offset` is that of the newest image.
    pub fn created(&mut self, name: &str, partitions: i32, syncs: bool, offset: i64) {
        let partitions = (0..partitions).map(|index| (index, Partition::default())).collect();
        let topic = Topic { syncs, created: offset, setting: None, partitions };
        self.topics.insert(name.to_owned(), topic);
    }

    pub fn configured(&mut self, name: &str, value: String, offset: i64) {
        if let Some(topic) = self.topics.get_mut(name) {
            topic.setting = Some((value, offset));
        }
    }

    /// A client begins to delete a topic.
    pub fn forget(&mut self, name: &str) {
        self.topics.remove(name);
    }

    pub fn deleted(&mut self, id: Uuid, offset: i64) {
        self.deleted.push((id, offset));
    }

    pub fn producer_id(&mut self, id: i64) {
        assert!(self.producer_ids.insert(id), "producer id {id} is given out twice");
    }

    pub fn sent(&mut self, topic: &str, partition: i32, value: u64) {
        if let Some(partition) = self.partition(topic, partition) {
            partition.sent.insert(value);
        }
    }

    /// A record was acknowledged. Its request was sent at `since`.
    pub fn acknowledged(&mut self, topic: &str, partition: i32, offset: i64, value: u64, since: Moment) {
        let syncs = self.topics.get(topic).is_some_and(|topic| topic.syncs);
        // A power cut may have taken the record before the acknowledgement has arrived.
        if !syncs && since.power_cuts != self.now.power_cuts {
            return;
        }
        self.now.acknowledgements += 1;
        let number = self.now.acknowledgements;
        if let Some(partition) = self.partition(topic, partition) {
            let before = partition.acknowledged.insert(offset, (value, number));
            let is_new = before.is_none_or(|(before, _)| before == value);
            assert!(is_new, "{topic}: offset {offset} was acknowledged for {before:?} and for {value}");
        }
    }

    /// A client has read a partition from its start to the high watermark. Its request was sent at `since`.
    pub fn read(&self, topic: &str, index: i32, records: &BTreeMap<i64, u64>, since: Moment) {
        let partition = self.topics.get(topic).and_then(|topic| topic.partitions.get(&index));
        let Some(partition) = partition else { return };
        for (offset, value) in records {
            assert!(
                partition.sent.contains(value),
                "{topic}-{index} has {value} at {offset}, which was never sent"
            );
        }
        for (offset, (value, number)) in &partition.acknowledged {
            let found = records.get(offset);
            assert!(
                found == Some(value) || *number > since.acknowledgements,
                "{topic}-{index}: {value} was acknowledged at offset {offset}, which has {found:?}"
            );
        }
    }

    /// The power of a node was cut: records of topics without syncs may be lost.
    pub fn power_cut(&mut self, node: i32, image: Option<&MetadataImage>) {
        self.now.power_cuts += 1;
        for (name, topic) in self.topics.iter_mut().filter(|(_, topic)| !topic.syncs) {
            let registered = image.and_then(|image| image.topics.by_name(name));
            for (index, partition) in &mut topic.partitions {
                let registered = registered.and_then(|topic| topic.partition(*index));
                if registered.is_none_or(|registered| registered.replicas.contains(&node)) {
                    partition.acknowledged.clear();
                }
            }
        }
    }

    /// Checks that an image contains the acknowledged changes.
    pub fn check(&self, node: i32, image: &MetadataImage) {
        let offset = offset_of(image);
        for (name, topic) in self.topics.iter().filter(|(_, topic)| topic.created <= offset) {
            let partitions = image.topics.by_name(name).map(|topic| topic.num_partitions());
            let expected = Some(topic.partitions.len());
            assert_eq!(partitions, expected, "partitions of {name} on node {node} at offset {offset}");
            if let Some((value, _)) = topic.setting.as_ref().filter(|(_, since)| *since <= offset) {
                let found = image.configs.topic(name).get(SETTING);
                assert_eq!(found, Some(value), "{SETTING} of {name} on node {node} at offset {offset}");
            }
        }
        for (id, _) in self.deleted.iter().filter(|(_, since)| *since <= offset) {
            assert!(
                image.topics.by_id(*id).is_none(),
                "{id} is deleted, but on node {node} at offset {offset}"
            );
        }
    }

    /// Checks the newest image after a response.
    pub fn check_newest(&self, image: &MetadataImage) {
        self.check(CONTROLLER, image);
        let last = self.producer_ids.last();
        let next = image.producer_ids.next_producer_id();
        assert!(
            last.is_none_or(|last| *last < next),
            "producer id {last:?} is given out, the next one is {next}"
        );
    }

    fn partition(&mut self, topic: &str, index: i32) -> Option<&mut Partition> {
        self.topics.get_mut(topic)?.partitions.get_mut(&index)
    }
}
