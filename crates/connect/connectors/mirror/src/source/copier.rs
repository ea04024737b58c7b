//! Turns the records of one partition into those of its copy, and notices when the original has lost records.
//!
//! A stored offset has Java's field `offset`, that of the last copied record. Java ignores two more: `topic_id` reveals a
//! topic that was created again while the task was stopped, and `leader_epoch` a log that was truncated in that time.

use std::sync::Arc;

use klamm_base::Uuid;
use klamm_client_core::consumer::{ConsumedRecord, StartAt};
use klamm_connect_api::{
    Batch, Bytes, Fields, Header, Record, Schema, SchemaAndValue, SourceOffset, TopicPartition, Type, Value,
};

use super::deliveries::{Deliveries, Part};
use super::syncs::{Sent, Stretch};
use crate::offsets::{self, OFFSET};
use crate::policy::Policy;

const TOPIC_ID: &str = "topic_id";
const LEADER_EPOCH: &str = "leader_epoch";
/// Maximum number of header keys that are kept besides those of the last record.
const SPARE_KEYS_MAX: usize = 32;

/// What the partitions of a task share.
pub struct Shared {
    /// The time of the poll.
    pub now_ms: i64,
    /// Maximum number of records of a partition between two with a receipt.
    lag_max: i64,
    bytes: Schema,
    optional_bytes: Schema,
    /// The header keys of the last record, and then some earlier ones. Most records have the keys of their predecessor.
    header_keys: Vec<Arc<str>>,
}

impl Shared {
    pub fn new(lag_max: i64) -> Shared {
        let bytes = Schema::required(Type::Bytes);
        let optional_bytes = Schema::optional(Type::Bytes);
        Shared { now_ms: 0, lag_max, bytes, optional_bytes, header_keys: Vec::new() }
    }

    fn value(&self, bytes: Option<Bytes>) -> SchemaAndValue {
        SchemaAndValue::new(if bytes.is_some() { &self.bytes } else { &self.optional_bytes }, bytes)
    }

    fn headers(&mut self, headers: Vec<(Bytes, Option<Bytes>)>) -> Vec<Header> {
        let mut converted = Vec::with_capacity(headers.len());
        for (place, (key, value)) in headers.into_iter().enumerate() {
            if self.header_keys.get(place).is_none_or(|known| known.as_bytes() != &key[..]) {
                self.learn_header_key(place, &key);
            }
            converted.push(Header { key: self.header_keys[place].clone(), value: self.value(value) });
        }
        converted
    }

    /// Records of several kinds may alternate, so the keys that were replaced are searched before one is allocated.
    fn learn_header_key(&mut self, place: usize, key: &[u8]) {
        let keys = &mut self.header_keys;
        let found = keys.iter().skip(place).position(|known| known.as_bytes() == key).map(|at| place + at);
        let found = found.unwrap_or_else(|| {
            keys.truncate(place + SPARE_KEYS_MAX);
            keys.push(String::from_utf8_lossy(key).into());
            keys.len() - 1
        });
        keys.swap(place, found);
    }
}

/// The state of one partition of the source cluster.
pub struct Copier {
    /// Its place in [`Deliveries`].
    pub slot: usize,
    source_partition: Fields,
    remote_topic: Arc<str>,
    /// The id of the topic that `last_offset` is in, if it is known.
    topic_id: Option<Uuid>,
    /// Number of times that reading has begun again.
    jumps: u32,
    /// The last offset for the worker. The next one differs only in its numbers, unless the topic has another id.
    stored: Option<(Option<Uuid>, Fields)>,
    /// Offset of the last copied record.
    last_offset: Option<i64>,
    /// Number of records before the next periodic sync.
    until_sync: i64,
}

impl Copier {
    pub fn new(policy: &Policy, partition: &TopicPartition, slot: usize) -> Copier {
        Copier {
            slot,
            source_partition: offsets::of_records(&policy.source, partition),
            remote_topic: policy.remote_topic(&partition.topic).into(),
            topic_id: None,
            jumps: 0,
            stored: None,
            last_offset: None,
            until_sync: 0,
        }
    }

    pub fn source_partition(&self) -> &Fields {
        &self.source_partition
    }

    /// Continues after a stored offset. Returns where reading begins, unless there is no such offset.
    pub fn resume(&mut self, stored: &Fields) -> Option<StartAt> {
        let last = stored.get(OFFSET)?.as_i64().filter(|last| *last >= -1)?;
        self.last_offset = Some(last);
        self.topic_id = stored.get(TOPIC_ID).and_then(Value::as_str).and_then(|id| id.parse().ok());
        let offset = last.saturating_add(1);
        let epoch =
            stored.get(LEADER_EPOCH).and_then(Value::as_i64).and_then(|epoch| i32::try_from(epoch).ok());
        Some(epoch.map_or(StartAt::Offset(offset), |leader_epoch| StartAt::Behind { offset, leader_epoch }))
    }

    /// Begins at `offset`. Returns what to store, so that the next task begins there too: -1 stands before offset 0.
    pub fn begin_at(&mut self, offset: i64, topic_id: Option<Uuid>) -> SourceOffset {
        self.last_offset = Some(offset - 1);
        self.topic_id = topic_id.filter(|id| !id.is_zero());
        self.source_offset(offset - 1, -1)
    }

    /// Learns the current id of the topic. Returns whether it has had another one: then its offsets begin again.
    pub fn is_created_again(&mut self, topic_id: Uuid) -> bool {
        let is_new =
            !topic_id.is_zero() && self.topic_id.replace(topic_id).is_some_and(|old| old != topic_id);
        if is_new {
            self.begin_again();
        }
        is_new
    }

    /// Returns the offset of the last copied record if the next one is not after it, because the log was truncated.
    pub fn truncated_from(&mut self, next_offset: i64) -> Option<i64> {
        self.last_offset.filter(|last| next_offset <= *last).inspect(|_| self.begin_again())
    }

    /// Forgets the position, so that the next record may have any offset, and gets a sync.
    pub fn begin_again(&mut self) {
        self.last_offset = None;
        self.until_sync = 0;
        self.jumps = self.jumps.wrapping_add(1);
    }

    pub fn stretch(&self) -> Stretch {
        Stretch { topic_id: self.topic_id.unwrap_or_default(), number: self.jumps }
    }

    /// Adds all records that a poll has returned for this partition, and the offset after them.
    pub fn copy(
        &mut self,
        records: impl ExactSizeIterator<Item = ConsumedRecord>,
        shared: &mut Shared,
        deliveries: &mut Deliveries,
        batch: &mut Batch,
    ) {
        let mut left = records.len();
        let mut last = None;
        let mut part = Part::default();
        for record in records {
            left -= 1;
            let upstream = record.offset;
            last = Some((upstream, record.leader_epoch));
            part.count += 1;
            part.bytes += record.value.as_ref().map_or(0, |value| value.len() as u64);
            if record.timestamp_ms >= 0 {
                part.ages.add(shared.now_ms - record.timestamp_ms);
            }
            let is_periodic = self.until_sync <= 0;
            self.until_sync = if is_periodic { shared.lag_max } else { self.until_sync - 1 };
            let record = self.convert(record, shared);
            if is_periodic || left == 0 {
                let sent = Sent { stretch: self.stretch(), upstream, count: part.count, is_periodic };
                let part = std::mem::take(&mut part);
                batch.push_tracked(record, deliveries.track(self.slot, sent, &part, shared.now_ms));
            } else {
                batch.records.push(record);
            }
        }
        if let Some((offset, leader_epoch)) = last {
            self.last_offset = Some(offset);
            // `Batch::set_offset` would compare it with every other partition.
            batch.offsets.push(self.source_offset(offset, leader_epoch));
        }
    }

    fn convert(&self, record: ConsumedRecord, shared: &mut Shared) -> Record {
        Record {
            topic: self.remote_topic.clone(),
            partition: Some(record.partition.partition),
            timestamp_ms: Some(record.timestamp_ms).filter(|timestamp_ms| *timestamp_ms != -1),
            key: SchemaAndValue::new(&shared.optional_bytes, record.key),
            value: shared.value(record.value),
            headers: shared.headers(record.headers),
        }
    }

    fn source_offset(&mut self, offset: i64, leader_epoch: i32) -> SourceOffset {
        let has_epoch = leader_epoch >= 0;
        self.stored
            .take_if(|(id, last)| *id != self.topic_id || last.get(LEADER_EPOCH).is_some() != has_epoch);
        let (_, fields) = self.stored.get_or_insert_with(|| {
            let mut fields = Fields::default().with(OFFSET, Value::Null);
            fields.0.extend(has_epoch.then(|| (LEADER_EPOCH.into(), Value::Null)));
            fields.0.extend(self.topic_id.map(|id| (TOPIC_ID.into(), id.to_string().into())));
            (self.topic_id, fields)
        });
        fields.0[0].1 = offset.into();
        if has_epoch {
            fields.0[1].1 = leader_epoch.into();
        }
        SourceOffset { partition: self.source_partition.clone(), offset: Some(fields.clone()) }
    }
}
