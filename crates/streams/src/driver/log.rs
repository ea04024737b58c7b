//! The topics and committed offsets of the test driver.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use klamm_streams_task::outbox::Placement;
use klamm_streams_task::plan::TopicId;
use klamm_streams_task::{Application, InputRecord, Outbox};

/// A record without an offset.
pub struct Sent {
    pub topic: Arc<str>,
    pub placement: Placement,
    pub record: InputRecord,
}

impl Sent {
    /// Empties the outbox.
    pub fn take_all(application: &Application, outbox: &mut Outbox) -> Vec<Sent> {
        let sent = outbox.iter().map(|outgoing| {
            let record = InputRecord {
                offset: 0,
                timestamp_ms: outgoing.timestamp_ms,
                key: outgoing.key.map(Bytes::copy_from_slice),
                value: outgoing.value.map(Bytes::copy_from_slice),
                headers: outgoing.headers.clone(),
            };
            let topic = outgoing.destination.name(application).clone();
            Sent { topic, placement: outgoing.placement, record }
        });
        let sent = sent.collect();
        outbox.clear();
        sent
    }
}

#[derive(Default)]
pub struct TopicLog {
    /// The records of each partition. The offset of a record is its index.
    pub partitions: Vec<Vec<InputRecord>>,
    /// For each of these records, the number of records that all topics together had before it.
    numbers: Vec<Vec<u64>>,
    /// Partition and offset of each record, in the order in which they were appended.
    pub order: Vec<(usize, usize)>,
    /// Number of entries of `order` whose records the test has taken.
    pub taken: usize,
    /// The application has written to it.
    pub is_written: bool,
}

pub struct CommittedOffset {
    pub offset: i64,
    /// It is encoded as for a broker, so that a restart reads what a real one would.
    pub metadata: String,
}

pub struct Log {
    pub topics: BTreeMap<Arc<str>, TopicLog>,
    /// The committed offset of each input partition.
    pub committed: BTreeMap<(TopicId, i32), CommittedOffset>,
    default_partitions: usize,
    /// Number of records in all topics.
    count: u64,
}

impl Log {
    pub fn new(default_partitions: usize) -> Log {
        Log { topics: BTreeMap::default(), committed: BTreeMap::default(), default_partitions, count: 0 }
    }

    /// Creates the topic if it is missing.
    pub fn topic(&mut self, name: &Arc<str>, partitions: Option<usize>) -> &mut TopicLog {
        let partitions = partitions.unwrap_or(self.default_partitions);
        let new = || TopicLog {
            partitions: vec![Vec::new(); partitions],
            numbers: vec![Vec::new(); partitions],
            ..TopicLog::default()
        };
        self.topics.entry(name.clone()).or_insert_with(new)
    }

    pub fn partitions(&self, name: &str) -> usize {
        self.topics.get(name).map_or(self.default_partitions, |topic| topic.partitions.len())
    }

    pub fn records(&self, name: &str, partition: i32) -> &[InputRecord] {
        let Some(topic) = self.topics.get(name) else { return &[] };
        topic.partitions.get(partition as usize).map_or(&[], Vec::as_slice)
    }

    /// The place of a record among those of all topics, if it exists.
    pub fn number(&self, name: &str, partition: i32, offset: usize) -> Option<u64> {
        self.topics.get(name)?.numbers.get(partition as usize)?.get(offset).copied()
    }

    /// Appends records of the application.
    pub fn write(&mut self, records: Vec<Sent>) {
        for sent in records {
            self.topic(&sent.topic, None).is_written = true;
            self.append(sent);
        }
    }

    /// Appends a record. Records without a key go to the partitions in turn.
    pub fn append(&mut self, sent: Sent) {
        let number = self.count;
        self.count += 1;
        let topic = self.topic(&sent.topic, None);
        let count = topic.partitions.len();
        let partition = match sent.placement.among(count as i32) {
            Some(partition) => partition as usize,
            None => topic.order.len() % count,
        };
        topic.numbers[partition].push(number);
        let records = &mut topic.partitions[partition];
        topic.order.push((partition, records.len()));
        records.push(InputRecord { offset: records.len() as i64, ..sent.record });
    }
}
