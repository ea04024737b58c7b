//! Which partitions belong to a transaction: asks its coordinator, on this broker or another (Kafka:
//! `AddPartitionsToTxnManager`).

use std::sync::atomic::Ordering;

use klamm_base::{ErrorCode, Now};
use klamm_coordinator::txn::contract::{AddPartitions, Producer, TransactionResponse};
use klamm_coordinator::txn::records::PartitionsSchema;
use klamm_coordinator::txn::transitions::WITH_EPOCH_BUMP;
use klamm_wire::add_partitions_to_txn::{AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction};
use klamm_wire::{AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, ApiKey};

use crate::broker::Coordinators;
use crate::coordinators::TRANSACTION_STATE_TOPIC;
use crate::host::peers::{Channel, Peer, REQUEST_TIMEOUT_MS};
use crate::waiting::gather::Gather;

/// The marker of the transaction before ends a verification that has begun before it; then the coordinator is asked again.
pub const VERIFICATIONS_MAX: usize = 3;

/// What clients of a version know about transactions (Kafka: `TransactionSupportedOperation`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientProtocol {
    /// The client has added the partitions before.
    Verify,
    /// The same, and it knows the error TRANSACTION_ABORTABLE.
    VerifyWithAbortable,
    /// The first records of a partition add it to the transaction (`transaction.version` 2).
    Add,
}

impl ClientProtocol {
    pub fn of_produce(version: i16) -> ClientProtocol {
        match version {
            ..=10 => ClientProtocol::Verify,
            11 => ClientProtocol::VerifyWithAbortable,
            12.. => ClientProtocol::Add,
        }
    }

    pub fn of_txn_offset_commit(version: i16) -> ClientProtocol {
        match version {
            ..=3 => ClientProtocol::Verify,
            4 => ClientProtocol::VerifyWithAbortable,
            5.. => ClientProtocol::Add,
        }
    }

    pub fn adds(self) -> bool {
        self == ClientProtocol::Add
    }

    /// The error of a coordinator as clients of this protocol expect it.
    fn error(self, error: ErrorCode) -> ErrorCode {
        match error {
            ErrorCode::ProducerFenced => ErrorCode::InvalidProducerEpoch,
            ErrorCode::TransactionAbortable if self == ClientProtocol::Verify => ErrorCode::InvalidTxnState,
            ErrorCode::ClusterAuthorizationFailed => ErrorCode::InvalidTxnState,
            error => error,
        }
    }
}

/// Partitions that a producer writes to in its transaction.
#[derive(Clone, Debug)]
pub struct Membership {
    pub transactional_id: String,
    pub producer: Producer,
    pub partitions: Vec<PartitionsSchema>,
}

/// The errors of partitions, or one for all.
#[derive(Clone, Debug)]
pub enum MembershipErrors {
    Same(ErrorCode),
    Each(Vec<(String, i32, ErrorCode)>),
}

impl MembershipErrors {
    pub const NONE: MembershipErrors = MembershipErrors::Same(ErrorCode::None);

    /// The result of a decision of the coordinator.
    pub fn of(response: Result<TransactionResponse, ErrorCode>) -> MembershipErrors {
        match response {
            Ok(TransactionResponse::Done(_)) => MembershipErrors::NONE,
            Ok(TransactionResponse::Verified(missing)) => {
                let each = missing.into_iter().flat_map(|PartitionsSchema { topic, partition_ids }| {
                    partition_ids
                        .into_iter()
                        .map(move |id| (topic.clone(), id, ErrorCode::TransactionAbortable))
                });
                MembershipErrors::Each(each.collect())
            }
            Ok(TransactionResponse::Refused(error)) | Err(error) => MembershipErrors::Same(error),
            Ok(TransactionResponse::NeedsProducerId) => unreachable!("no partition needs a new producer id"),
        }
    }

    fn of_message(response: AddPartitionsToTxnResponse) -> MembershipErrors {
        if response.error_code != 0 {
            return MembershipErrors::Same(ErrorCode::from_code(response.error_code));
        }
        let topics = response.results_by_transaction.into_iter().flat_map(|result| result.topic_results);
        let each = topics.flat_map(|topic| {
            let name = topic.name;
            topic.results_by_partition.into_iter().map(move |result| {
                (name.clone(), result.partition_index, ErrorCode::from_code(result.partition_error_code))
            })
        });
        MembershipErrors::Each(each.collect())
    }

    pub fn get(&self, topic: &str, partition: i32) -> ErrorCode {
        match self {
            MembershipErrors::Same(error) => *error,
            MembershipErrors::Each(each) => {
                let found = each.iter().find(|(name, index, _)| name == topic && *index == partition);
                found.map_or(ErrorCode::None, |(_, _, error)| *error)
            }
        }
    }

    /// Number of errors, given the number of partitions.
    fn count(&self, partitions: usize) -> u64 {
        let count = match self {
            MembershipErrors::Same(ErrorCode::None) => 0,
            MembershipErrors::Same(_) => partitions,
            MembershipErrors::Each(each) => {
                each.iter().filter(|(_, _, error)| *error != ErrorCode::None).count()
            }
        };
        count as u64
    }

    fn has(&self, error: ErrorCode) -> bool {
        match self {
            MembershipErrors::Same(same) => *same == error,
            MembershipErrors::Each(each) => each.iter().any(|(_, _, found)| *found == error),
        }
    }

    fn map(self, to: impl Fn(ErrorCode) -> ErrorCode) -> MembershipErrors {
        match self {
            MembershipErrors::Same(error) => MembershipErrors::Same(to(error)),
            MembershipErrors::Each(mut each) => {
                each.iter_mut().for_each(|(_, _, error)| *error = to(*error));
                MembershipErrors::Each(each)
            }
        }
    }
}

impl Membership {
    /// Lets the coordinator confirm the partitions, or add them. Waits for a short time until the transaction before has
    /// ended.
    pub async fn confirm(
        self,
        coordinators: &Coordinators,
        protocol: ClientProtocol,
        now: Now,
    ) -> MembershipErrors {
        let partitions = self.partitions.iter().map(|topic| topic.partition_ids.len()).sum();
        let errors = self.ask(coordinators, protocol, now).await;
        let failures = &coordinators.transactions.verification_failures;
        failures.fetch_add(errors.count(partitions), Ordering::Relaxed);
        errors
    }

    async fn ask(self, coordinators: &Coordinators, protocol: ClientProtocol, now: Now) -> MembershipErrors {
        let settings = coordinators.common.settings();
        let partition = coordinators.transactions.partition_for(&settings, &self.transactional_id);
        let leader = {
            let image = coordinators.common.image.get();
            let topic_id = image.topic_id(TRANSACTION_STATE_TOPIC);
            image.current_leader(topic_id, partition, &settings.listeners.inter_broker)
        };
        if leader.leader_id == coordinators.common.node_id {
            let errors = match protocol.adds() {
                true => self.add(coordinators, now).await,
                false => self.verify(coordinators, now).await,
            };
            return errors.map(|error| protocol.error(error));
        }
        let Some((host, port)) =
            leader.endpoint.and_then(|(host, port, _)| Some((host, u16::try_from(port).ok()?)))
        else {
            return MembershipErrors::Same(ErrorCode::CoordinatorNotAvailable);
        };
        let to = Peer { host, port };
        let transactions = &settings.transactions;
        let channel =
            Channel::Transactions(self.producer.id as u32 % coordinators.common.connections_per_broker());
        let mut waited_ms = 0;
        loop {
            let response = coordinators
                .common
                .host
                .peers
                .call(to.clone(), channel, REQUEST_TIMEOUT_MS, self.request(protocol))
                .await;
            coordinators
                .common
                .host
                .events
                .check(ApiKey::AddPartitionsToTxn, response.as_ref().map(|it| it.error_code));
            let errors = match response {
                Ok(response) => MembershipErrors::of_message(response),
                Err(_) => MembershipErrors::Same(ErrorCode::NetworkException),
            };
            // A coordinator of Kafka does not wait.
            let must_wait = protocol.adds() && errors.has(ErrorCode::ConcurrentTransactions);
            if !must_wait || waited_ms >= transactions.retry_backoff_max_ms {
                return errors.map(|error| protocol.error(error));
            }
            waited_ms += transactions.retry_backoff_ms;
            let pause = Gather::new(1);
            let _timer =
                coordinators.common.host.timers.arm(now.mono.plus_ms(waited_ms.into()), pause.clone());
            pause.wait().await;
        }
    }

    async fn add(self, coordinators: &Coordinators, now: Now) -> MembershipErrors {
        let Membership { transactional_id, producer, partitions } = self;
        let id = transactional_id.clone();
        let client_version = WITH_EPOCH_BUMP;
        let add = AddPartitions { transactional_id, producer, partitions, client_version };
        let asked = super::begin(coordinators, &id, now, |shard, request, settings, now| {
            shard.add_partitions(request, add, settings, now)
        });
        MembershipErrors::of(super::finish(&coordinators.common, asked).await)
    }

    async fn verify(self, coordinators: &Coordinators, now: Now) -> MembershipErrors {
        let Membership { transactional_id: id, producer, partitions } = self;
        let asked = super::begin(coordinators, &id, now, |shard, request, _, _| {
            shard.verify_partitions(request, &id, producer, &partitions)
        });
        MembershipErrors::of(super::finish(&coordinators.common, asked).await)
    }

    fn request(&self, protocol: ClientProtocol) -> AddPartitionsToTxnRequest {
        let topics = self.partitions.iter().map(|topic| AddPartitionsToTxnTopic {
            name: topic.topic.clone(),
            partitions: topic.partition_ids.clone(),
        });
        let transaction = AddPartitionsToTxnTransaction {
            transactional_id: self.transactional_id.clone(),
            producer_id: self.producer.id,
            producer_epoch: self.producer.epoch,
            verify_only: !protocol.adds(),
            topics: topics.collect(),
        };
        AddPartitionsToTxnRequest { transactions: vec![transaction], ..AddPartitionsToTxnRequest::default() }
    }
}
