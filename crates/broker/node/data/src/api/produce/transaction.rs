//! The transaction of a Produce request: its coordinator must know the partitions before their first records
//! (KIP-890; Kafka: `ReplicaManager.maybeSendPartitionsToTransactionCoordinator`).

use std::collections::BTreeMap;

use klamm_base::{ErrorCode, Now};
use klamm_coordinator::txn::contract::Producer;
use klamm_coordinator::txn::records::PartitionsSchema;
use klamm_log::{Beginning, Verification};
use klamm_node_host::Common;
use klamm_node_host::access::authorizer::{Operation, Resource};
use klamm_node_host::request::RequestContext;
use klamm_records::BatchHeader;
use klamm_wire::ProduceRequest;

use super::{Appending, bytes_of};
use crate::partitions::TransactionCheck;
use crate::transactions::{ClientProtocol, Membership, MembershipErrors, VERIFICATIONS_MAX};

/// Transactional id and producer of a request.
pub struct Transaction {
    id: String,
    producer: Producer,
}

/// Responses of the coordinator, by the positions of the partitions in the request.
#[derive(Default)]
pub struct Confirmed {
    is_checked: bool,
    verifications: BTreeMap<(usize, usize), Verification>,
    refused: BTreeMap<(usize, usize), RefusedPartition>,
}

/// Why a batch is not appended: the error of the response, and that of the coordinator.
#[derive(Clone, Copy, Debug)]
struct RefusedPartition {
    error: ErrorCode,
    cause: ErrorCode,
}

impl Confirmed {
    /// The check of a batch, or why the coordinator has refused its partition.
    pub fn check(&self, place: (usize, usize)) -> Result<TransactionCheck, ErrorCode> {
        match self.refused.get(&place) {
            Some(refused) => Err(refused.error),
            None if self.is_checked => Ok(TransactionCheck::IsOpen(self.verifications.get(&place).copied())),
            None => Ok(TransactionCheck::Nothing),
        }
    }

    fn refuse(&mut self, request: &Appending<'_>, errors: &MembershipErrors, protocol: ClientProtocol) {
        for place in self.verifications.keys() {
            let (topic, partition) = request.named(*place);
            let cause = errors.get(&topic, partition);
            let error = produce_error(cause, protocol);
            if !error.is_none() {
                self.refused.insert(*place, RefusedPartition { error, cause });
            }
        }
    }

    /// Why the coordinator has refused a partition, if the error does not tell it. Producers print these texts, which are
    /// those of Kafka's brokers (Kafka: `ReplicaManager.handleProduceAppend`).
    pub fn message(&self, place: (usize, usize)) -> Option<String> {
        let RefusedPartition { error, cause } = self.refused.get(&place)?;
        match error {
            ErrorCode::InvalidTxnState => Some("Partition was not added to the transaction".to_owned()),
            ErrorCode::NotEnoughReplicas => Some(format!(
                "Unable to verify the partition has been added to the transaction. Underlying error: {}",
                cause.name()
            )),
            _ => None,
        }
    }
}

impl Transaction {
    /// The transaction of a request; `None` when no batch is transactional.
    ///
    /// # Errors
    /// TRANSACTIONAL_ID_AUTHORIZATION_FAILED, also without a transactional id. INVALID_PRODUCER_ID_MAPPING for batches of
    /// several producers.
    pub fn of(
        common: &Common,
        context: &RequestContext,
        request: &ProduceRequest,
    ) -> Result<Option<Transaction>, ErrorCode> {
        let batches = request.topic_data.iter().flat_map(|topic| &topic.partition_data);
        let headers = batches.filter_map(|partition| BatchHeader::parse(bytes_of(&partition.records)).ok());
        let mut producers = headers
            .filter(|header| header.attributes.is_transactional())
            .map(|header| Producer { id: header.producer_id, epoch: header.producer_epoch });
        let Some(producer) = producers.next() else { return Ok(None) };
        let may_write =
            |id: &&str| common.rights(context).allow(Operation::Write, Resource::TransactionalId(id));
        let id = request.transactional_id.as_deref().filter(may_write);
        let id = id.ok_or(ErrorCode::TransactionalIdAuthorizationFailed)?.to_owned();
        match producers.all(|other| other == producer) {
            true => Ok(Some(Transaction { id, producer })),
            false => Err(ErrorCode::InvalidProducerIdMapping),
        }
    }

    /// Asks the coordinator about partitions without records of the transaction. Later Produce requests of the connection
    /// wait meanwhile.
    pub async fn confirm(self, request: &Appending<'_>) -> Confirmed {
        let replicas = request.replicas;
        let context = request.context;
        let protocol = ClientProtocol::of_produce(context.api_version);
        if !protocol.adds() && !replicas.common.settings().transactions.has_verification {
            return Confirmed::default();
        }
        let mut begun = self.begin(request, protocol, context.now);
        if begun.verifications.is_empty() {
            return begun;
        }
        let _blocking = context.connection.produce_order.block();
        for round in 1..=VERIFICATIONS_MAX {
            let partitions = begun.verifications.keys().map(|place| request.named(*place)).collect();
            let membership = Membership {
                transactional_id: self.id.clone(),
                producer: self.producer,
                partitions: by_topic(partitions),
            };
            let errors = replicas.transactions.confirm(membership, protocol, context.now).await;
            let again = self.begin(request, protocol, context.now);
            let is_valid = again.verifications == begun.verifications;
            let refused_here = begun.refused.len();
            begun.refuse(request, &errors, protocol);
            // The append refuses what the coordinator has not confirmed. A partition that this broker has refused, for
            // example because it does not lead it yet, must not fail the others.
            if is_valid || begun.refused.len() > refused_here || round == VERIFICATIONS_MAX {
                break;
            }
            begun = again;
        }
        begun
    }

    /// Begins a verification in each partition that needs one.
    fn begin(&self, request: &Appending<'_>, protocol: ClientProtocol, now: Now) -> Confirmed {
        let mut begun = Confirmed { is_checked: true, ..Confirmed::default() };
        for (topic, batches) in request.records.iter().enumerate() {
            for (partition, records) in batches.iter().enumerate() {
                let place = (topic, partition);
                let Ok(header) = BatchHeader::parse(bytes_of(records)) else { continue };
                // The append finds the same error.
                let Ok(target) = request.target(topic, partition) else { continue };
                if !header.attributes.is_transactional() {
                    continue;
                }
                let first = Beginning {
                    producer_id: header.producer_id,
                    epoch: header.producer_epoch,
                    sequence: header.base_sequence,
                    has_new_epoch: protocol.adds(),
                };
                match target.begin_verification(first, now) {
                    Ok(None) => {}
                    Ok(Some(verification)) => {
                        begun.verifications.insert(place, verification);
                    }
                    Err(error) => {
                        begun.refused.insert(place, RefusedPartition { error, cause: error });
                    }
                }
            }
        }
        begun
    }
}

/// Producers do not retry all errors of coordinators. They retry NOT_ENOUGH_REPLICAS without asking for new metadata.
fn produce_error(error: ErrorCode, protocol: ClientProtocol) -> ErrorCode {
    match error {
        ErrorCode::NetworkException
        | ErrorCode::CoordinatorLoadInProgress
        | ErrorCode::CoordinatorNotAvailable
        | ErrorCode::NotCoordinator => ErrorCode::NotEnoughReplicas,
        ErrorCode::ConcurrentTransactions if !protocol.adds() => ErrorCode::NotEnoughReplicas,
        error => error,
    }
}

fn by_topic(mut partitions: Vec<(String, i32)>) -> Vec<PartitionsSchema> {
    partitions.sort_unstable();
    let mut topics: Vec<PartitionsSchema> = Vec::new();
    for (topic, partition) in partitions {
        match topics.last_mut().filter(|last| last.topic == topic) {
            Some(last) => last.partition_ids.push(partition),
            None => topics.push(PartitionsSchema { topic, partition_ids: vec![partition] }),
        }
    }
    topics
}
