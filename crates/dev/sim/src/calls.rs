//! Requests that must succeed, with what their responses say.

use klamm_base::Uuid;
use klamm_base::codec::Records;
use klamm_records::BatchOptions;
use klamm_wire::create_topics::{CreatableTopic, CreatableTopicConfig};
use klamm_wire::delete_records::{DeleteRecordsPartition, DeleteRecordsTopic};
use klamm_wire::incremental_alter_configs::{AlterConfigsResource, AlterableConfig};
use klamm_wire::{
    ApiKey, CreateTopicsRequest, CreateTopicsResponse, DeleteRecordsRequest, DeleteRecordsResponse,
    DeleteTopicsRequest, DeleteTopicsResponse, FetchRequest, FetchResponse, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse, InitProducerIdRequest, InitProducerIdResponse, MetadataRequest,
    MetadataResponse, ProduceResponse,
};

use crate::SimNode;
use crate::client::Client;
use crate::requests;

/// Creates a topic with one replica, and returns its id.
pub fn create_topic(
    sim: &mut SimNode,
    client: &mut Client,
    name: &str,
    partitions: i32,
    configs: &[(&str, &str)],
) -> Uuid {
    let config = |(name, value): &(&str, &str)| CreatableTopicConfig {
        name: (*name).to_owned(),
        value: Some((*value).to_owned()),
    };
    let topic = CreatableTopic {
        name: name.to_owned(),
        num_partitions: partitions,
        replication_factor: 1,
        configs: configs.iter().map(config).collect(),
        ..CreatableTopic::default()
    };
    let request = CreateTopicsRequest { topics: vec![topic], timeout_ms: 1000, ..Default::default() };
    let response: CreateTopicsResponse = client.call(sim, ApiKey::CreateTopics, 7, &request);
    assert_eq!(response.topics[0].error_code, 0, "{response:?}");
    response.topics[0].topic_id
}

/// Returns an id for an idempotent producer.
pub fn new_producer(sim: &mut SimNode, client: &mut Client) -> i64 {
    let request = InitProducerIdRequest {
        transactional_id: None,
        producer_id: -1,
        producer_epoch: -1,
        ..Default::default()
    };
    let response: InitProducerIdResponse = client.call(sim, ApiKey::InitProducerId, 4, &request);
    assert_eq!(response.error_code, 0, "a producer id is given");
    response.producer_id
}

/// Sends one batch, waits for its acknowledgement, and returns its base offset.
pub fn produce(
    sim: &mut SimNode,
    client: &mut Client,
    (topic, index): (&str, i32),
    producer_id: i64,
    base_sequence: i32,
    values: &[Vec<u8>],
) -> i64 {
    let options = BatchOptions { producer_id, producer_epoch: 0, base_sequence, ..BatchOptions::default() };
    let sent = try_produce(sim, client, (topic, index), options, values);
    sent.unwrap_or_else(|error| panic!("{topic}-{index} answers {error}"))
}

/// Like [`produce`], but returns the error code of a refused batch.
pub fn try_produce(
    sim: &mut SimNode,
    client: &mut Client,
    (topic, index): (&str, i32),
    options: BatchOptions,
    values: &[Vec<u8>],
) -> Result<i64, i16> {
    let batch = requests::batch_at(sim.now.wall_ms, options, values);
    let request = requests::produce(topic, &[(index, batch)]);
    let response: ProduceResponse = client.call(sim, ApiKey::Produce, 12, &request);
    let response = &response.responses[0].partition_responses[0];
    if response.error_code == 0 { Ok(response.base_offset) } else { Err(response.error_code) }
}

/// Appends one batch to a partition with acks=all, and returns the error code of the response.
pub fn produce_to(
    sim: &mut SimNode,
    client: &mut Client,
    topic: &str,
    partition: i32,
    values: &[&str],
) -> i16 {
    let values: Vec<Vec<u8>> = values.iter().map(|value| value.as_bytes().to_vec()).collect();
    try_produce(sim, client, (topic, partition), BatchOptions::default(), &values).err().unwrap_or(0)
}

/// Deletes a topic by its name.
pub fn delete_topic(sim: &mut SimNode, client: &mut Client, name: &str) {
    let request =
        DeleteTopicsRequest { topic_names: vec![name.to_owned()], timeout_ms: 1000, ..Default::default() };
    let response: DeleteTopicsResponse = client.call(sim, ApiKey::DeleteTopics, 4, &request);
    assert_eq!(response.responses[0].error_code, 0, "{response:?}");
}

/// Sets one setting of a topic.
pub fn set_topic_config(sim: &mut SimNode, client: &mut Client, topic: &str, name: &str, value: &str) {
    const TOPIC: i8 = 2;
    const SET: i8 = 0;
    let config =
        AlterableConfig { name: name.to_owned(), config_operation: SET, value: Some(value.to_owned()) };
    let resource =
        AlterConfigsResource { resource_type: TOPIC, resource_name: topic.to_owned(), configs: vec![config] };
    let request = IncrementalAlterConfigsRequest { resources: vec![resource], validate_only: false };
    let response: IncrementalAlterConfigsResponse =
        client.call(sim, ApiKey::IncrementalAlterConfigs, 1, &request);
    assert_eq!(response.responses[0].error_code, 0, "{response:?}");
}

/// Moves the start of a partition; returns its low watermark after that.
pub fn delete_records(
    sim: &mut SimNode,
    client: &mut Client,
    topic: &str,
    partition_index: i32,
    offset: i64,
) -> i64 {
    let request = DeleteRecordsRequest {
        topics: vec![DeleteRecordsTopic {
            name: topic.to_owned(),
            partitions: vec![DeleteRecordsPartition { partition_index, offset }],
        }],
        timeout_ms: 30_000,
    };
    let pending = client.send(sim, ApiKey::DeleteRecords, 2, &request);
    sim.run();
    sim.background();
    sim.run();
    let response = client.receive::<DeleteRecordsResponse>(sim, pending).expect("the start has moved");
    let response = response.expect("it is answered");
    let response = &response.topics[0].partitions[0];
    assert_eq!(response.error_code, 0, "{topic}-{partition_index}: {response:?}");
    response.low_watermark
}

/// Names of all topics.
pub fn topics(sim: &mut SimNode, client: &mut Client) -> Vec<String> {
    let request = MetadataRequest { topics: None, ..MetadataRequest::default() };
    let response: MetadataResponse = client.call(sim, ApiKey::Metadata, 9, &request);
    response.topics.into_iter().filter_map(|topic| topic.name).collect()
}

/// What has been read of a partition.
#[derive(Debug, Default)]
pub struct Found {
    pub records: Vec<(i64, Vec<u8>)>,
    /// The last error; some records were not read because of it.
    pub error: Option<i16>,
    /// The first offset in range, from the requested one on.
    pub start: i64,
}

/// Reads a partition from `from` to its end, and skips what cannot be read.
pub fn salvage(sim: &mut SimNode, client: &mut Client, place: (&str, i32), from: i64) -> Found {
    const OFFSET_OUT_OF_RANGE: i16 = 1;
    /// Maximum number of requests; no partition has as many records.
    const QUESTIONS: usize = 2_000;
    let mut found = Found { start: from, ..Found::default() };
    let mut offset = from;
    for _ in 0..QUESTIONS {
        let (error, records) = fetch_from(sim, client, place, offset);
        match error {
            0 if !matches!(&records, Records::Bytes(bytes) if !bytes.is_empty()) => return found,
            0 => {
                let records = requests::values(&records);
                assert!(!records.is_empty(), "a response with records, but without a whole batch");
                let next = records.last().map_or(offset, |(last, _)| last + 1);
                found.records.extend(records.into_iter().filter(|(at, _)| *at >= offset));
                offset = next;
            }
            // Below the log start, which a response with an error does not contain.
            OFFSET_OUT_OF_RANGE => {
                offset += 1;
                found.start = offset;
            }
            error => {
                found.error = Some(error);
                offset += 1;
            }
        }
    }
    found
}

/// Offset and value of the records of a partition from its beginning to its end or the first error, and the error code.
pub fn read_all(
    sim: &mut SimNode,
    client: &mut Client,
    topic: &str,
    partition: i32,
) -> (i16, Vec<(i64, String)>) {
    let mut all: Vec<(i64, String)> = Vec::new();
    loop {
        let from = all.last().map_or(0, |(offset, _)| offset + 1);
        let (error, records) = fetch_from(sim, client, (topic, partition), from);
        let more = requests::records(&records);
        if error != 0 || more.is_empty() {
            return (error, all);
        }
        all.extend(more);
    }
}

/// One fetch that does not wait: error code and records.
fn fetch_from(
    sim: &mut SimNode,
    client: &mut Client,
    (topic, partition): (&str, i32),
    from: i64,
) -> (i16, Records) {
    let request = FetchRequest { max_wait_ms: 0, ..requests::fetch(topic, &[(partition, from)]) };
    let mut response: FetchResponse = client.call(sim, ApiKey::Fetch, 12, &request);
    let partition = response.responses.swap_remove(0).partitions.swap_remove(0);
    (partition.error_code, partition.records)
}
