//! Sends the requests of a transactional producer to the coordinators. [`crate::producer::transactions`] decides about
//! them, and about their results.

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_base::{ErrorCode, TopicPartition};
use klamm_wire::add_partitions_to_txn::AddPartitionsToTxnTopic;
use klamm_wire::txn_offset_commit::{TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic};
use klamm_wire::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, ApiKey, EndTxnRequest, InitProducerIdRequest,
    TxnOffsetCommitRequest,
};

use super::{Event, Sender};
use crate::producer::queue::Which;
use crate::producer::sequences::ProducerId;
use crate::producer::transactional::Transactional;
use crate::producer::transactions::{Ask, CoordinatorResponse, GroupOffsets, Protocol, Refusal, Support};
use crate::{ClientFault, Cluster, Connection, CoordinatorType};

/// Last version of AddPartitionsToTxn for clients; later ones are for brokers.
const ADD_PARTITIONS_MAX: i16 = 3;
/// First version of InitProducerId in which a producer renews its epoch (KIP-360).
const FIRST_RENEWING_VERSION: i16 = 3;

impl Sender {
    /// Ends the batches that the transaction excludes, and sends the next request to a coordinator if one is due.
    pub(super) fn continue_transaction(&mut self) {
        let shared = self.shared.clone();
        let Some(transactional) = &shared.transactional else { return };
        let (fault, is_fatal) = {
            let state = transactional.state();
            (state.unsent_fault(), state.has_fatal_error())
        };
        if let Some(fault) = fault {
            shared.accumulator.fail(if is_fatal { Which::All } else { Which::Unsent }, &fault);
        }
        let has_batches = shared.accumulator.has_open();
        let (next, producer) = transactional.change(|state| (state.next(has_batches), state.producer()));
        if producer != self.producer {
            self.producer = producer;
            shared.accumulator.restart_sequences();
        }
        if let Some(next) = next {
            let cluster = shared.cluster.clone();
            let transactional = transactional.clone();
            self.spawn(async move {
                tokio::time::sleep(next.pause).await;
                let result = ask(&cluster, &transactional, &next.ask).await;
                Event::Coordinated(support(&cluster), result)
            });
        }
    }
}

/// What the cluster has reported last.
fn support(cluster: &Cluster) -> Option<Support> {
    let connection = cluster.newest_features()?;
    let ranges = connection.ranges();
    let features = &ranges.finalized_features;
    let version = features.iter().find(|feature| feature.name == "transaction.version");
    Some(Support {
        protocol: match version {
            Some(version) if version.max_version_level >= 2 => Protocol::V2,
            _ => Protocol::V1,
        },
        features_epoch: ranges.finalized_features_epoch,
        renews_epochs: ranges.serves(ApiKey::InitProducerId, FIRST_RENEWING_VERSION),
    })
}

async fn ask(
    cluster: &Cluster,
    transactional: &Transactional,
    ask: &Ask,
) -> Result<CoordinatorResponse, Refusal> {
    let (kind, key) = match ask {
        Ask::CommitOffsets { offsets, .. } => (CoordinatorType::Group, &offsets.group.group_id),
        _ => (CoordinatorType::Transaction, &transactional.id),
    };
    let coordinator = cluster.coordinator(kind, key).await.map_err(Refusal::Lookup)?;
    let result = send(&coordinator, transactional, ask).await;
    let has_moved = |error: ErrorCode| {
        matches!(
            error,
            ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable | ErrorCode::RequestTimedOut
        )
    };
    let must_look_up = match &result {
        Ok(CoordinatorResponse::Partitions(results)) => results.iter().any(|(_, error)| has_moved(*error)),
        Ok(CoordinatorResponse::Done(_)) => false,
        Err(fault) => fault.error_code().is_none_or(has_moved),
    };
    if must_look_up {
        cluster.forget_coordinator(kind, key);
    }
    result.map_err(Refusal::Request)
}

async fn send(
    coordinator: &Connection,
    transactional: &Transactional,
    ask: &Ask,
) -> Result<CoordinatorResponse, ClientFault> {
    let transactional_id = transactional.id.clone();
    match ask {
        Ask::ProducerId { current } => {
            let timeout_ms = transactional.timeout.as_millis();
            let current = current.unwrap_or(ProducerId { id: -1, epoch: -1 });
            let request = InitProducerIdRequest {
                transactional_id: Some(transactional_id),
                transaction_timeout_ms: i32::try_from(timeout_ms).unwrap_or(i32::MAX),
                producer_id: current.id,
                producer_epoch: current.epoch,
                ..InitProducerIdRequest::default()
            };
            let response = coordinator.call(&request).await?;
            ClientFault::check(response.error_code, None)?;
            Ok(CoordinatorResponse::Done(Some(ProducerId {
                id: response.producer_id,
                epoch: response.producer_epoch,
            })))
        }
        Ask::AddPartitions { producer, partitions } => {
            add_partitions(coordinator, transactional_id, *producer, partitions).await
        }
        Ask::AddOffsets { producer, group_id } => {
            let request = AddOffsetsToTxnRequest {
                transactional_id,
                producer_id: producer.id,
                producer_epoch: producer.epoch,
                group_id: group_id.clone(),
            };
            ClientFault::check(coordinator.call(&request).await?.error_code, None)?;
            Ok(CoordinatorResponse::Done(None))
        }
        Ask::CommitOffsets { producer, protocol, offsets } => {
            commit_offsets(coordinator, transactional_id, *producer, *protocol, offsets).await
        }
        Ask::End { producer, protocol, commits } => {
            let request = EndTxnRequest {
                transactional_id,
                producer_id: producer.id,
                producer_epoch: producer.epoch,
                committed: *commits,
            };
            let version_max = if *protocol == Protocol::V1 { 4 } else { 5 };
            let (response, _) = coordinator.call_at_most(&request, version_max).await?;
            ClientFault::check(response.error_code, None)?;
            let renewed = ProducerId { id: response.producer_id, epoch: response.producer_epoch };
            Ok(CoordinatorResponse::Done(Some(renewed).filter(|renewed| renewed.id >= 0)))
        }
    }
}

async fn add_partitions(
    coordinator: &Connection,
    transactional_id: String,
    producer: ProducerId,
    partitions: &[TopicPartition],
) -> Result<CoordinatorResponse, ClientFault> {
    let mut topics = BTreeMap::<&Arc<str>, Vec<i32>>::new();
    for partition in partitions {
        topics.entry(&partition.topic).or_default().push(partition.partition);
    }
    let topics = topics.into_iter();
    let request = AddPartitionsToTxnRequest {
        v3_and_below_transactional_id: transactional_id,
        v3_and_below_producer_id: producer.id,
        v3_and_below_producer_epoch: producer.epoch,
        v3_and_below_topics: topics
            .map(|(name, partitions)| AddPartitionsToTxnTopic { name: name.to_string(), partitions })
            .collect(),
        ..AddPartitionsToTxnRequest::default()
    };
    let (response, _) = coordinator.call_at_most(&request, ADD_PARTITIONS_MAX).await?;
    let results = response.results_by_topic_v3_and_below.iter().flat_map(|topic| {
        topic.results_by_partition.iter().map(|result| {
            let partition = TopicPartition::new(&*topic.name, result.partition_index);
            (partition, ErrorCode::from_code(result.partition_error_code))
        })
    });
    Ok(CoordinatorResponse::Partitions(results.collect()))
}

async fn commit_offsets(
    coordinator: &Connection,
    transactional_id: String,
    producer: ProducerId,
    protocol: Protocol,
    offsets: &GroupOffsets,
) -> Result<CoordinatorResponse, ClientFault> {
    let mut topics = Vec::<TxnOffsetCommitRequestTopic>::new();
    for (partition, committed) in &offsets.offsets {
        let offset = TxnOffsetCommitRequestPartition {
            partition_index: partition.partition,
            committed_offset: committed.offset,
            committed_leader_epoch: committed.leader_epoch,
            committed_metadata: Some(committed.metadata.clone()),
        };
        match topics.last_mut().filter(|last| *last.name == *partition.topic) {
            Some(last) => last.partitions.push(offset),
            None => topics.push(TxnOffsetCommitRequestTopic {
                name: partition.topic.to_string(),
                partitions: vec![offset],
                ..TxnOffsetCommitRequestTopic::default()
            }),
        }
    }
    let group = offsets.group.clone();
    let request = TxnOffsetCommitRequest {
        transactional_id,
        group_id: group.group_id,
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        generation_id_or_member_epoch: group.generation_id,
        member_id: group.member_id,
        group_instance_id: group.group_instance_id,
        topics,
    };
    // Version 5 adds the group to the transaction; version 6 has topic ids instead of names.
    let version_max = if protocol == Protocol::V1 { 4 } else { 5 };
    let (response, _) = coordinator.call_at_most(&request, version_max).await?;
    let results = response.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|result| {
            let partition = TopicPartition::new(&*topic.name, result.partition_index);
            (partition, ErrorCode::from_code(result.error_code))
        })
    });
    Ok(CoordinatorResponse::Partitions(results.collect()))
}
