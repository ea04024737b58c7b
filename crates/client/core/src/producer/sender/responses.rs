//! Applies a response to the batches of its request.
//!
//! | Response | Batch |
//! |---|---|
//! | NONE, DUPLICATE_SEQUENCE_NUMBER | appended |
//! | MESSAGE_TOO_LARGE | split |
//! | INVALID_RECORD, INVALID_TIMESTAMP, with the records at fault | sent again without them |
//! | OUT_OF_ORDER_SEQUENCE_NUMBER, UNKNOWN_PRODUCER_ID, INVALID_PRODUCER_EPOCH | follows a gap |
//! | any other error, no response | failed; the fault may be retriable |

use std::collections::BTreeMap;

use klamm_base::{ErrorCode, TopicPartition};
use klamm_wire::ProduceResponse;
use klamm_wire::produce::{
    BatchIndexAndErrorMessage, LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse,
};

use super::{Sender, Sent};
use crate::producer::ProduceFault;
use crate::producer::queue::Response;
use crate::producer::results::Appended;
use crate::{Address, ClientFault, Node};

const NO_OFFSET: Appended = Appended { base_offset: -1, append_time_ms: -1 };

impl Sender {
    /// `response` is `None` for a request without a response, once it is written.
    pub(super) fn responded(&self, all: Vec<Sent>, response: Option<&ProduceResponse>) {
        for sent in all {
            let Some(response) = response else {
                let appended = Response::Appended(NO_OFFSET);
                self.shared.accumulator.respond(&sent.partition, sent.attempt, appended);
                continue;
            };
            let TopicPartition { topic, partition } = &sent.partition;
            let of_topic = response.responses.iter().filter(|response| {
                *response.name == **topic || (response.name.is_empty() && response.topic_id == sent.topic_id)
            });
            let mut found = of_topic.flat_map(|response| &response.partition_responses);
            match found.find(|response| response.index == *partition) {
                Some(found) => self.responded_to(&sent, found, response),
                None => self.failed(&sent, ClientFault::refused(ErrorCode::UnknownServerError)),
            }
        }
    }

    fn responded_to(&self, sent: &Sent, response: &PartitionProduceResponse, all: &ProduceResponse) {
        let error = ErrorCode::from_code(response.error_code);
        let fault = || ClientFault::Refused { error, message: response.error_message.clone() };
        let response = match error {
            ErrorCode::InvalidRecord | ErrorCode::InvalidTimestamp if !response.record_errors.is_empty() => {
                Response::RecordsRefused { fault: fault(), records: refused_records(error, response) }
            }
            ErrorCode::None => Response::Appended(Appended {
                base_offset: response.base_offset,
                append_time_ms: response.log_append_time_ms,
            }),
            // The broker has stored an earlier attempt, and no longer knows its offset.
            ErrorCode::DuplicateSequenceNumber => Response::Appended(NO_OFFSET),
            ErrorCode::MessageTooLarge => Response::TooLarge(fault()),
            ErrorCode::OutOfOrderSequenceNumber
            | ErrorCode::UnknownProducerId
            | ErrorCode::InvalidProducerEpoch => Response::OutOfSequence(fault()),
            _ => {
                self.failed(sent, fault());
                return self.learn_leader(&sent.partition, response, &all.node_endpoints);
            }
        };
        self.shared.accumulator.respond(&sent.partition, sent.attempt, response);
    }

    /// Caches the leader that the response names with an error (KIP-951).
    fn learn_leader(
        &self,
        partition: &TopicPartition,
        response: &PartitionProduceResponse,
        nodes: &[NodeEndpoint],
    ) {
        let LeaderIdAndEpoch { leader_id, leader_epoch } = response.current_leader;
        let nodes = nodes.iter().filter_map(|node| {
            let address = Address { host: node.host.clone(), port: u16::try_from(node.port).ok()? };
            Some(Node { id: node.node_id, address, rack: node.rack.clone(), is_fenced: false })
        });
        if leader_id >= 0 && leader_epoch >= 0 {
            self.shared.cluster.learn_leader(partition, leader_id, leader_epoch, nodes);
        }
    }

    pub(super) fn failed(&self, sent: &Sent, fault: ClientFault) {
        tracing::debug!(partition = %sent.partition, %fault, is_retriable = fault.is_retriable(), "batch failed");
        if fault.error_code().is_none_or(is_about_leader) {
            self.shared.cluster.forget_topic(&sent.partition.topic);
        }
        self.shared.accumulator.respond(&sent.partition, sent.attempt, Response::Failed(fault));
    }
}

/// The records that the broker has refused, by their index in the batch, each with its own reason.
fn refused_records(error: ErrorCode, response: &PartitionProduceResponse) -> BTreeMap<usize, ProduceFault> {
    let record = |refused: &BatchIndexAndErrorMessage| {
        let message = refused.batch_index_error_message.clone().or(response.error_message.clone());
        let fault = ProduceFault::Client(ClientFault::Refused { error, message });
        Some((usize::try_from(refused.batch_index).ok()?, fault))
    };
    response.record_errors.iter().filter_map(record).collect()
}

/// Whether the cached leader may be outdated (Kafka: `InvalidMetadataException`).
fn is_about_leader(error: ErrorCode) -> bool {
    matches!(
        error,
        ErrorCode::NotLeaderOrFollower
            | ErrorCode::LeaderNotAvailable
            | ErrorCode::ReplicaNotAvailable
            | ErrorCode::ListenerNotFound
            | ErrorCode::NetworkException
            | ErrorCode::UnknownTopicOrPartition
            | ErrorCode::UnknownTopicId
            | ErrorCode::InconsistentTopicId
            | ErrorCode::FencedLeaderEpoch
            | ErrorCode::UnknownLeaderEpoch
            | ErrorCode::KafkaStorageError
    )
}
