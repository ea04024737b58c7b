//! All partitions that live here, by topic id and by name.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use klamm_base::Uuid;
use klamm_base::owned::{Mutex, RwLock};
use klamm_metadata::topic_name::NAME_LENGTH_MAX;
use klamm_records::Scratch;

use super::{Partition, ProducersBound, RefusedSequences, TopicCounts};

/// One topic's partitions that live here.
#[derive(Default)]
struct Topic {
    partitions: BTreeMap<i32, Arc<Partition>>,
}

#[derive(Default)]
struct Table {
    by_id: HashMap<Uuid, Topic>,
    id_by_name: HashMap<Arc<str>, Uuid>,
    /// Counters of removed partitions.
    removed: TopicCounts,
}

/// The table. Requests look up, the metadata publisher changes.
pub struct Partitions {
    table: RwLock<Table>,
    /// Codec states and buffers, borrowed by requests for the time of a validation.
    scratches: Mutex<Vec<Scratch>>,
    producers: ProducersBound,
    pub refused: RefusedSequences,
}

impl Partitions {
    /// `producers_max`: producers that all partitions remember together.
    pub fn new(producers_max: usize) -> Partitions {
        let (table, scratches, refused) = Default::default();
        Partitions { table, scratches, producers: ProducersBound::new(producers_max), refused }
    }

    pub fn by_id(&self, topic_id: Uuid, partition: i32) -> Option<Arc<Partition>> {
        self.table.read().by_id.get(&topic_id)?.partitions.get(&partition).cloned()
    }

    pub fn by_name(&self, topic: &str, partition: i32) -> Option<Arc<Partition>> {
        // A request may ask for thousands of partitions of a topic that cannot exist: its name is not worth a look each time.
        if topic.len() > NAME_LENGTH_MAX {
            return None;
        }
        let table = self.table.read();
        let id = table.id_by_name.get(topic)?;
        table.by_id.get(id)?.partitions.get(&partition).cloned()
    }

    /// The partitions of a topic that live here.
    pub fn of_topic(&self, topic: &str) -> Vec<Arc<Partition>> {
        let table = self.table.read();
        let topic = table.id_by_name.get(topic).and_then(|id| table.by_id.get(id));
        topic.map(|topic| topic.partitions.values().cloned().collect()).unwrap_or_default()
    }

    /// All partitions, by topic id and number.
    pub fn all(&self) -> Vec<Arc<Partition>> {
        let table = self.table.read();
        let topics: BTreeMap<_, _> = table.by_id.iter().collect();
        topics.values().flat_map(|topic| topic.partitions.values()).cloned().collect()
    }

    pub fn insert(&self, partition: Arc<Partition>) {
        partition.count_producers_in(self.producers.tally());
        let mut table = self.table.write();
        table.id_by_name.insert(partition.topic.clone(), partition.topic_id());
        partition.directory.log_added();
        let topic = table.by_id.entry(partition.topic_id()).or_default();
        let replaced = topic.partitions.insert(partition.id.partition, partition);
        assert!(
            replaced.is_none(),
            "partition {} was there already",
            replaced.map_or(-1, |old| old.id.partition)
        );
    }

    /// Puts a partition that was opened again, maybe in another directory, in the place of the one before.
    pub fn replace(&self, partition: Arc<Partition>) {
        partition.count_producers_in(self.producers.tally());
        let table = &mut *self.table.write();
        let topic = table.by_id.get_mut(&partition.topic_id());
        // Its topic may have been deleted meanwhile.
        if let Some(place) = topic.and_then(|topic| topic.partitions.get_mut(&partition.id.partition)) {
            table.removed.add(&place.counters.read());
            place.directory.log_removed();
            partition.directory.log_added();
            *place = partition;
        }
    }

    /// Removes and returns the partitions of a topic whose number `is_removed` selects.
    pub fn remove(&self, topic_id: Uuid, is_removed: impl Fn(i32) -> bool) -> Vec<Arc<Partition>> {
        let table = &mut *self.table.write();
        let Some(topic) = table.by_id.get_mut(&topic_id) else { return Vec::new() };
        let removed = topic.partitions.extract_if(.., |index, _| is_removed(*index));
        let removed: Vec<Arc<Partition>> = removed.map(|(_, partition)| partition).collect();
        let is_empty = topic.partitions.is_empty();
        if let Some(partition) = removed.first().filter(|_| is_empty) {
            table.by_id.remove(&topic_id);
            // A new topic may have the name already.
            if table.id_by_name.get(&partition.topic) == Some(&topic_id) {
                table.id_by_name.remove(&partition.topic);
            }
        }
        for partition in &removed {
            partition.directory.log_removed();
            table.removed.add(&partition.counters.read());
        }
        removed
    }

    /// Counters of partitions that were removed.
    pub fn counts_of_removed(&self) -> TopicCounts {
        self.table.read().removed
    }

    /// Sum of the counters of all partitions, including removed ones. Takes no partition's lock.
    pub fn counts(&self) -> TopicCounts {
        let table = self.table.read();
        let mut counts = table.removed;
        let partitions = table.by_id.values().flat_map(|topic| topic.partitions.values());
        partitions.for_each(|partition| counts.add(&partition.counters.read()));
        counts
    }

    /// All partitions remember too many producers. Two atomic reads.
    pub fn has_too_many_producers(&self) -> bool {
        self.producers.is_passed()
    }

    /// Forgets some of them. Called without any partition's lock.
    pub fn bound_producers(&self) {
        if self.producers.is_passed() {
            self.producers.enforce(&self.all());
        }
    }

    /// Something was appended, after which others will forget some of the producers; unless they come faster than that.
    pub(crate) fn bound_producers_at_once(&self) {
        if self.producers.is_far_passed() {
            self.producers.enforce(&self.all());
        }
    }

    /// See [`klamm_log::ProducerTally::take_spill_fault`].
    pub fn take_spill_fault(&self) -> Option<klamm_log::LogFault> {
        self.producers.tally().take_spill_fault()
    }

    pub(crate) fn take_scratch(&self) -> Scratch {
        self.scratches.lock().pop().unwrap_or_default()
    }

    pub(crate) fn give_scratch(&self, scratch: Scratch) {
        self.scratches.lock().push(scratch);
    }
}
