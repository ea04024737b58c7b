//! The topics and committed offsets of the test driver.

use std::sync::Arc;

use bytes::Bytes;
use klamm_base::SortedMap;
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
    pub fn take_all(application: &Application, outbox: &mut Outbox) -> Vec<Sent> {
        let sent = outbox.iter().map(|it| {
            let key = it.key.map(Bytes::copy_from_slice);
            let value = it.value.map(Bytes::copy_from_slice);
            let record = InputRecord {
                offset: 0,
                timestamp_ms: it.timestamp_ms,
                key,
                value,
                headers: it.headers.clone(),
            };
            Sent { topic: it.destination.name(application).clone(), placement: it.placement, record }
        });
        let sent = sent.collect();
        outbox.clear();
        sent
    }
}

#[derive(Default)]
pub struct TopicLog {
    pub partitions: Vec<Vec<InputRecord>>,
    /// For each of these records, how many the whole log had before it.
    numbers: Vec<Vec<u64>>,
    /// Partition and offset of each record, in the order in which they were appended.
    pub order: Vec<(usize, usize)>,
    /// Number of those that the test has taken.
    pub taken: usize,
    /// The application has written to it.
    pub is_written: bool,
}

pub struct Log {
    pub topics: SortedMap<Arc<str>, TopicLog>,
    /// The offset and its metadata for each input partition.
    pub committed: SortedMap<(TopicId, i32), (i64, String)>,
    default_partitions: usize,
    count: u64,
}

impl Log {
    pub fn new(default_partitions: usize) -> Log {
        Log { topics: SortedMap::default(), committed: SortedMap::default(), default_partitions, count: 0 }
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
        self.topics
            .get(name)
            .and_then(|topic| topic.partitions.get(partition as usize))
            .map_or(&[], Vec::as_slice)
    }

    /// The place of a record among those of all topics, if it exists.
    pub fn number(&self, name: &str, partition: i32, offset: usize) -> Option<u64> {
        self.topics.get(name)?.numbers.get(partition as usize)?.get(offset).copied()
    }

    /// Appends a record of the application.
    pub fn write(&mut self, sent: Sent) {
        self.topic(&sent.topic, None).is_written = true;
        self.append(sent);
    }

    /// Records without a key go to the partitions in turn.
    pub fn append(&mut self, sent: Sent) {
        let number = self.count;
        self.count += 1;
        let topic = self.topic(&sent.topic, None);
        let count = topic.partitions.len();
        let partition =
            sent.placement.among(count as i32).map_or(topic.order.len() % count, |it| it as usize);
        topic.numbers[partition].push(number);
        let records = &mut topic.partitions[partition];
        topic.order.push((partition, records.len()));
        records.push(InputRecord { offset: records.len() as i64, ..sent.record });
    }
}
