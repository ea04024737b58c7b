//! Requests that many scripts send, and the records of their responses.

use bytes::Bytes;
use klamm_base::codec::Records;
use klamm_records::{AnyBatch, BatchBuilder, BatchOptions, Batches, Limits, Scratch};
use klamm_wire::fetch::{FetchPartition, FetchTopic};
use klamm_wire::produce::{PartitionProduceData, TopicProduceData};
use klamm_wire::write_txn_markers::{WritableTxnMarker, WritableTxnMarkerTopic};
use klamm_wire::{FetchRequest, ProduceRequest, WriteTxnMarkersRequest};

use crate::machine::WALL_MS;

/// A batch of records without keys.
pub fn batch(values: &[&str]) -> Bytes {
    batch_of(BatchOptions::default(), values)
}

pub fn batch_of(options: BatchOptions, values: &[&str]) -> Bytes {
    batch_at(WALL_MS, options, values)
}

/// Like [`batch_of`], with the timestamp of all records.
pub fn batch_at(timestamp_ms: i64, options: BatchOptions, values: &[impl AsRef<[u8]>]) -> Bytes {
    let mut builder = BatchBuilder::new(options);
    for value in values {
        builder.append(timestamp_ms, None, Some(value.as_ref()), &[]).expect("a small record fits");
    }
    builder.build(&mut Scratch::new())
}

/// A Produce request with acks=all for partitions of one topic.
pub fn produce(topic: &str, batches: &[(i32, Bytes)]) -> ProduceRequest {
    let partition = |(index, batch): &(i32, Bytes)| PartitionProduceData {
        index: *index,
        records: Records::Bytes(batch.clone()),
    };
    ProduceRequest {
        acks: -1,
        timeout_ms: 1000,
        topic_data: vec![TopicProduceData {
            name: topic.to_owned(),
            partition_data: batches.iter().map(partition).collect(),
            ..TopicProduceData::default()
        }],
        ..ProduceRequest::default()
    }
}

/// The request with which a coordinator commits or aborts a transaction in one partition.
pub fn marker(
    (topic, partition): (&str, i32),
    (producer_id, producer_epoch): (i64, i16),
    commits: bool,
) -> WriteTxnMarkersRequest {
    let topics = vec![WritableTxnMarkerTopic { name: topic.to_owned(), partition_indexes: vec![partition] }];
    let marker = WritableTxnMarker {
        producer_id,
        producer_epoch,
        transaction_result: commits,
        topics,
        ..Default::default()
    };
    WriteTxnMarkersRequest { markers: vec![marker] }
}

/// A Fetch request without a session, which waits up to 500 ms for a byte.
pub fn fetch(topic: &str, offsets: &[(i32, i64)]) -> FetchRequest {
    let partition = |(partition, fetch_offset): &(i32, i64)| FetchPartition {
        partition: *partition,
        fetch_offset: *fetch_offset,
        partition_max_bytes: 1 << 20,
        ..FetchPartition::default()
    };
    FetchRequest {
        max_wait_ms: 500,
        min_bytes: 1,
        max_bytes: 50 << 20,
        session_epoch: -1,
        topics: vec![FetchTopic {
            topic: topic.to_owned(),
            partitions: offsets.iter().map(partition).collect(),
            ..FetchTopic::default()
        }],
        ..FetchRequest::default()
    }
}

/// Offset and value of every record in a response, as text.
pub fn records(records: &Records) -> Vec<(i64, String)> {
    let text = |(offset, value): (i64, Vec<u8>)| (offset, String::from_utf8_lossy(&value).into_owned());
    values(records).into_iter().map(text).collect()
}

/// Offset and value of every record in the whole batches of a response, which must all be valid.
pub fn values(records: &Records) -> Vec<(i64, Vec<u8>)> {
    let Records::Bytes(bytes) = records else { return Vec::new() };
    let mut scratch = Scratch::new();
    let limits = Limits::default();
    let mut all = Vec::new();
    for batch in Batches::new(bytes) {
        // The last one may be cut.
        let Ok(AnyBatch::V2(batch)) = batch else { break };
        batch.check_crc().expect("served batches are whole");
        let mut reader = batch.records(&mut scratch, &limits).expect("served batches can be read");
        while let Some(record) = reader.next() {
            let record = record.expect("served records can be read");
            all.push((record.offset, record.value.unwrap_or_default().to_vec()));
        }
    }
    all
}
