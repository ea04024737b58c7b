//! Requests of simulated clients, and what is read from the responses.

use std::collections::BTreeMap;

use bytes::Bytes;
use klamm_base::codec::{Message, Records};
use klamm_raft::{ReplicaKey, VoterNode};
use klamm_records::{BatchBuilder, BatchOptions, BatchView, Limits, Scratch};
use klamm_wire::create_topics::{CreatableTopic, CreatableTopicConfig};
use klamm_wire::delete_records::{DeleteRecordsPartition, DeleteRecordsTopic};
use klamm_wire::delete_topics::DeleteTopicState;
use klamm_wire::fetch::{FetchPartition, FetchTopic};
use klamm_wire::incremental_alter_configs::{AlterConfigsResource, AlterableConfig};
use klamm_wire::list_offsets::{ListOffsetsPartition, ListOffsetsTopic};
use klamm_wire::metadata::MetadataRequestTopic;
use klamm_wire::produce::{PartitionProduceData, TopicProduceData};
use klamm_wire::update_raft_voter::KRaftVersionFeature;
use klamm_wire::{
    AddRaftVoterRequest, ApiKey, CreateTopicsRequest, DeleteRecordsRequest, DeleteTopicsRequest,
    FetchRequest, IncrementalAlterConfigsRequest, InitProducerIdRequest, ListOffsetsRequest, MetadataRequest,
    ProduceRequest, RemoveRaftVoterRequest, Request, UpdateRaftVoterRequest, add_raft_voter,
    update_raft_voter,
};

use super::promises::SETTING;

const TIMEOUT_MS: i32 = 5_000;

/// A request to a broker.
pub struct ClientRequest {
    pub to: i32,
    pub key: ApiKey,
    pub version: i16,
    pub body: Bytes,
}

pub fn send<Q: Request>(to: i32, version: i16, request: Q) -> ClientRequest {
    let body = request.to_bytes(version);
    let body = body.unwrap_or_else(|error| panic!("{} v{version} cannot be written: {error}", Q::KEY));
    ClientRequest { to, key: Q::KEY, version, body }
}

pub fn read<R: Message>(body: Bytes, version: i16) -> R {
    R::from_bytes(body, version).unwrap_or_else(|error| panic!("a response cannot be read: {error}"))
}

pub fn create(
    name: &str,
    num_partitions: i32,
    replicas: i16,
    config: Option<(&str, &str)>,
) -> CreateTopicsRequest {
    let config = config
        .map(|(name, value)| CreatableTopicConfig { name: name.to_owned(), value: Some(value.to_owned()) });
    let topic = CreatableTopic {
        name: name.to_owned(),
        num_partitions,
        replication_factor: replicas,
        configs: config.into_iter().collect(),
        ..CreatableTopic::default()
    };
    CreateTopicsRequest { topics: vec![topic], timeout_ms: TIMEOUT_MS, ..Default::default() }
}

pub fn metadata(name: &str, allow_auto_topic_creation: bool) -> MetadataRequest {
    let topic = MetadataRequestTopic { name: Some(name.to_owned()), ..Default::default() };
    MetadataRequest { topics: Some(vec![topic]), allow_auto_topic_creation, ..Default::default() }
}

pub fn add_voter(node: &VoterNode) -> AddRaftVoterRequest {
    let listeners = node.listeners.iter().map(|(name, endpoint)| add_raft_voter::Listener {
        name: name.clone(),
        host: endpoint.host.clone(),
        port: endpoint.port,
    });
    AddRaftVoterRequest {
        cluster_id: None,
        timeout_ms: TIMEOUT_MS,
        voter_id: node.key.id,
        voter_directory_id: node.key.directory_id_or_zero(),
        listeners: listeners.collect(),
        ack_when_committed: true,
    }
}

pub fn remove_voter(replica: ReplicaKey) -> RemoveRaftVoterRequest {
    let voter_directory_id = replica.directory_id_or_zero();
    RemoveRaftVoterRequest { cluster_id: None, voter_id: replica.id, voter_directory_id }
}

/// The request as the voter itself would send it. `current_leader_epoch` is that of the leader that receives it.
pub fn update_voter(node: &VoterNode, current_leader_epoch: i32) -> UpdateRaftVoterRequest {
    let listeners = node.listeners.iter().map(|(name, endpoint)| update_raft_voter::Listener {
        name: name.clone(),
        host: endpoint.host.clone(),
        port: endpoint.port,
    });
    let (min_supported_version, max_supported_version) = node.supported_kraft_versions;
    UpdateRaftVoterRequest {
        cluster_id: None,
        current_leader_epoch,
        voter_id: node.key.id,
        voter_directory_id: node.key.directory_id_or_zero(),
        listeners: listeners.collect(),
        k_raft_version_feature: KRaftVersionFeature { min_supported_version, max_supported_version },
    }
}

pub fn value_of(name: &str) -> String {
    (1_000_000 + name.bytes().map(u32::from).sum::<u32>()).to_string()
}

pub fn configure(topic: &str) -> IncrementalAlterConfigsRequest {
    const TOPIC: i8 = 2;
    const SET: i8 = 0;
    let config =
        AlterableConfig { name: SETTING.to_owned(), config_operation: SET, value: Some(value_of(topic)) };
    let resource =
        AlterConfigsResource { resource_type: TOPIC, resource_name: topic.to_owned(), configs: vec![config] };
    IncrementalAlterConfigsRequest { resources: vec![resource], validate_only: false }
}

pub fn delete(name: &str) -> DeleteTopicsRequest {
    let topic = DeleteTopicState { name: Some(name.to_owned()), ..Default::default() };
    DeleteTopicsRequest { topics: vec![topic], timeout_ms: TIMEOUT_MS, ..Default::default() }
}

pub fn delete_records(topic: &str, partition_index: i32, offset: i64) -> DeleteRecordsRequest {
    let partitions = vec![DeleteRecordsPartition { partition_index, offset }];
    DeleteRecordsRequest {
        topics: vec![DeleteRecordsTopic { name: topic.to_owned(), partitions }],
        timeout_ms: TIMEOUT_MS,
    }
}

pub fn init_producer_id() -> InitProducerIdRequest {
    InitProducerIdRequest {
        transactional_id: None,
        producer_id: -1,
        producer_epoch: -1,
        ..Default::default()
    }
}

/// A batch whose records have these keys.
pub fn batch(options: BatchOptions, keys: impl Iterator<Item = u64>) -> Records {
    let mut builder = BatchBuilder::new(options);
    for key in keys {
        builder
            .append(crate::machine::WALL_MS, Some(&key.to_be_bytes()), None, &[])
            .expect("a small record fits");
    }
    Records::Bytes(builder.build(&mut Scratch::new()))
}

/// A Produce request with acks=all.
pub fn produce(topic: &str, index: i32, records: Records) -> ProduceRequest {
    let topic = TopicProduceData {
        name: topic.to_owned(),
        partition_data: vec![PartitionProduceData { index, records }],
        ..TopicProduceData::default()
    };
    ProduceRequest { acks: -1, timeout_ms: TIMEOUT_MS, topic_data: vec![topic], ..Default::default() }
}

/// `current_leader_epoch` -1: not given.
pub fn fetch(topic: &str, partition: i32, fetch_offset: i64, current_leader_epoch: i32) -> FetchRequest {
    let partition = FetchPartition {
        partition,
        fetch_offset,
        current_leader_epoch,
        partition_max_bytes: 1 << 20,
        ..FetchPartition::default()
    };
    let topic = FetchTopic { topic: topic.to_owned(), partitions: vec![partition], ..FetchTopic::default() };
    FetchRequest {
        min_bytes: 1,
        max_bytes: 1 << 20,
        session_epoch: -1,
        topics: vec![topic],
        ..Default::default()
    }
}

/// Asks for the end of what consumers may read.
pub fn latest_offset(topic: &str, partition_index: i32, current_leader_epoch: i32) -> ListOffsetsRequest {
    const LATEST: i64 = -1;
    let partition = ListOffsetsPartition { partition_index, current_leader_epoch, timestamp: LATEST };
    let topic = ListOffsetsTopic { name: topic.to_owned(), partitions: vec![partition] };
    ListOffsetsRequest { replica_id: -1, topics: vec![topic], ..Default::default() }
}

/// Offsets and keys of the records in a response.
pub fn values(records: &Records) -> BTreeMap<i64, u64> {
    let Records::Bytes(bytes) = records else { return BTreeMap::new() };
    let mut rest = &bytes[..];
    let mut values = BTreeMap::new();
    while let Ok(batch) = BatchView::parse(rest) {
        batch.check_crc().expect("served batches are whole");
        let mut scratch = Scratch::new();
        let limits = Limits::default();
        let mut reader = batch.records(&mut scratch, &limits).expect("served batches can be read");
        while let Some(record) = reader.next() {
            let record = record.expect("served records can be read");
            let key =
                record.key.and_then(|key| key.try_into().ok()).expect("every record has its value as key");
            values.insert(record.offset, u64::from_be_bytes(key));
        }
        rest = &rest[batch.bytes().len()..];
    }
    values
}
