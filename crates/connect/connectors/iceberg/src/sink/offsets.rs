//! Which records a table has.
//!
//! The table property `klamm.offsets.CONNECTOR.TOPIC` has the topic's id and the next offset of each partition. It changes only
//! together with a snapshot. The snapshot's summary would not do, because other tools expire snapshots.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;
use std::sync::Arc;

use klamm_base::Uuid;
use klamm_connect_api::{Failure, Origin, TopicPartition};
use serde::{Deserialize, Serialize};

use crate::table::Table;

/// The value of the property, such as `{"topic_id":"…","starts":{"0":0},"offsets":{"0":42},"sequence_number":7}`.
#[derive(Default, Deserialize, Serialize)]
struct Stored {
    topic_id: Option<String>,
    /// The offsets of the first records that were written, and those after the last ones.
    starts: BTreeMap<i32, i64>,
    offsets: BTreeMap<i32, i64>,
    /// That of the snapshot with which the value was set.
    sequence_number: i64,
}

impl Stored {
    fn name(table: &Table, topic: &str) -> String {
        format!("klamm.offsets.{}.{topic}", table.lake.context.connector)
    }

    /// The offsets that apply to the topic with this id.
    fn read(table: &Table, topic: &str, id: Option<Uuid>) -> Result<Stored, Failure> {
        let name = Stored::name(table, topic);
        let mut stored = match table.metadata.properties().get(&name) {
            Some(text) => serde_json::from_str(text)
                .map_err(|_| Failure::fatal(format!("its property {name} is damaged")))?,
            None => Stored::default(),
        };
        stored.check_history(table, &name);
        let Some(id) = id.map(|id| id.to_string()) else { return Ok(stored) };
        let options = &table.lake.options;
        if stored.topic_id.as_ref().is_some_and(|old| *old != id) && !options.copied_topics.contains(&id) {
            if !options.new_topics.contains(&id) {
                return Err(other_topic(topic, &id));
            }
            stored.starts.clear();
            stored.offsets.clear();
        }
        stored.topic_id = Some(id);
        Ok(stored)
    }

    /// A rollback removes snapshots from the branch, but leaves the properties as they are.
    fn check_history(&self, table: &Table, name: &str) {
        let mut numbers = table.history().map(|snapshot| snapshot.sequence_number());
        if numbers.find(|number| *number <= self.sequence_number).is_some_and(|it| it < self.sequence_number)
        {
            let message = format!(
                "table {}: it was set back to an earlier snapshot, so it lacks records that the connector has written. \
                 To write them again, stop the connector, roll back once more, remove the table's property {name}, \
                 and set the connector's offsets to the first missing records",
                table.name
            );
            table.lake.context.warn(&format!("{} rollback", table.name), message);
        }
    }
}

fn other_topic(topic: &str, id: &str) -> Failure {
    Failure::fatal(format!(
        "it has records of an earlier topic with the name {topic}. To add all records of the current one, add {id} to \
         klamm.iceberg.new.topic.ids. If it is a complete copy with the same offsets, add that id to \
         klamm.iceberg.copied.topic.ids instead"
    ))
}

fn changed_offset(topic: &str, partition: i32, found: Option<i64>, known: Option<i64>) -> Failure {
    if found > known {
        return Failure::transient(format!(
            "it has got records of partition {partition} of {topic} from another task, so this one drops its own and \
             reads on from there"
        ));
    }
    Failure::fatal(format!(
        "it no longer has the offset that was committed for partition {partition} of {topic}. Unless its property was \
         changed by hand, the catalog has lost a commit, and cannot take several writers: use one task, and set the \
         connector's offset of that partition back to {}",
        found.unwrap_or(0)
    ))
}

#[derive(Clone, Copy)]
struct Position {
    /// The offset of the first record that the table or the batch has.
    start: Option<i64>,
    /// The table's offset when the task last knew it.
    stored: Option<i64>,
    /// The offset after the last record that the table or the task's batch has.
    next: Option<i64>,
}

impl Position {
    fn written(&self) -> Range<i64> {
        self.start.unwrap_or(0)..self.next.unwrap_or(0)
    }
}

struct Topic {
    id: Option<Uuid>,
    partitions: BTreeMap<i32, Position>,
}

/// The offsets of the partitions from which one task has got records for one table.
#[derive(Default)]
pub struct Offsets {
    topics: BTreeMap<Arc<str>, Topic>,
    has_uncommitted: bool,
}

impl Offsets {
    /// The offsets of this partition that the table or the batch has.
    ///
    /// # Errors
    /// A fatal failure if the table's offsets are those of another topic.
    #[inline]
    pub fn written(
        &mut self,
        table: &Table,
        origin: &Origin,
        id: Option<Uuid>,
    ) -> Result<Range<i64>, Failure> {
        let TopicPartition { topic: name, partition } = &origin.partition;
        if let Some(topic) = self.topics.get(name) {
            if let Some(id) = id.filter(|id| topic.id.is_some_and(|known| known != *id)) {
                return Err(other_topic(name, &id.to_string()));
            }
            if let Some(position) = topic.partitions.get(partition) {
                return Ok(position.written());
            }
        }
        let Stored { starts, offsets, .. } = Stored::read(table, name, id)?;
        let stored = offsets.get(partition).copied();
        let position = Position { start: starts.get(partition).copied(), stored, next: stored };
        let topic = self.topics.entry(name.clone()).or_insert(Topic { id, partitions: BTreeMap::new() });
        topic.partitions.insert(*partition, position);
        Ok(position.written())
    }

    /// Notes that the batch has a record for which [`Offsets::written`] was called.
    #[inline]
    pub fn advance(&mut self, origin: &Origin) {
        let TopicPartition { topic, partition } = &origin.partition;
        if let Some(position) =
            self.topics.get_mut(topic).and_then(|topic| topic.partitions.get_mut(partition))
        {
            position.start.get_or_insert(origin.offset);
            position.next = Some(origin.offset + 1);
            self.has_uncommitted = true;
        }
    }

    pub fn has_uncommitted(&self) -> bool {
        self.has_uncommitted
    }

    /// The properties for the commit of the batch to the table as it is now.
    ///
    /// # Errors
    /// A transient failure if another task has written records of the same partitions, and a fatal one if the table has
    /// lost some.
    pub fn properties(&self, table: &Table) -> Result<HashMap<String, String>, Failure> {
        let mut properties = HashMap::new();
        for (name, topic) in &self.topics {
            if topic.partitions.values().all(|position| position.next == position.stored) {
                continue;
            }
            let mut stored = Stored::read(table, name, topic.id)?;
            stored.sequence_number = table.metadata.next_sequence_number();
            for (partition, position) in &topic.partitions {
                let found = stored.offsets.get(partition).copied();
                if found != position.stored {
                    return Err(changed_offset(name, *partition, found, position.stored));
                }
                stored.starts.extend(position.start.map(|start| (*partition, start)));
                stored.offsets.extend(position.next.map(|next| (*partition, next)));
            }
            properties
                .insert(Stored::name(table, name), serde_json::to_string(&stored).map_err(Failure::fatal)?);
        }
        Ok(properties)
    }

    pub fn note_commit(&mut self) {
        let positions = self.topics.values_mut().flat_map(|topic| topic.partitions.values_mut());
        positions.for_each(|position| position.stored = position.next);
        self.has_uncommitted = false;
    }

    /// Another task may write these partitions from now on, or has done so until now.
    pub fn forget(&mut self, partitions: &[TopicPartition]) {
        for TopicPartition { topic, partition } in partitions {
            self.topics.get_mut(topic).and_then(|topic| topic.partitions.remove(partition));
        }
    }

    /// Whether the table has, or is about to get, records of another topic or connector than this one.
    pub fn has_other_sources(&self, table: &Table, topic: &str) -> bool {
        let own = Stored::name(table, topic);
        let mut names = table.metadata.properties().keys();
        names.any(|name| name.starts_with("klamm.offsets.") && *name != own)
            || self.topics.keys().any(|it| &**it != topic)
    }
}
