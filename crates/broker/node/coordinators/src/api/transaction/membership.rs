//! Which partitions belong to a transaction: asks its coordinator, on this broker or another (Kafka:
//! `AddPartitionsToTxnManager`).

use std::sync::atomic::Ordering;

use klamm_base::{ErrorCode, Now};
use klamm_coordinator::txn::contract::{AddPartitions, TransactionResponse};
use klamm_coordinator::txn::records::PartitionsSchema;
use klamm_coordinator::txn::transitions::WITH_EPOCH_BUMP;
use klamm_node_data::transactions::{ClientProtocol, Membership, MembershipErrors, TransactionCoordinator};
use klamm_node_host::peers::{Channel, Peer, REQUEST_TIMEOUT_MS};
use klamm_node_host::waiting::gather::Gather;
use klamm_node_host::waiting::tasks::Boxed;
use klamm_wire::add_partitions_to_txn::{AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction};
use klamm_wire::{AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, ApiKey};

use crate::{Coordinators, TRANSACTION_STATE_TOPIC};

impl TransactionCoordinator for Coordinators {
    fn confirm(
        &self,
        membership: Membership,
        protocol: ClientProtocol,
        now: Now,
    ) -> Boxed<'_, MembershipErrors> {
        Box::pin(async move {
            let partitions = membership.partitions.iter().map(|topic| topic.partition_ids.len()).sum();
            let errors = ask(membership, self, protocol, now).await;
            let failures = &self.transactions.verification_failures;
            failures.fetch_add(errors.count(partitions), Ordering::Relaxed);
            errors
        })
    }
}

async fn ask(
    membership: Membership,
    coordinators: &Coordinators,
    protocol: ClientProtocol,
    now: Now,
) -> MembershipErrors {
    let settings = coordinators.common.settings();
    let partition = coordinators.transactions.partition_for(&settings, &membership.transactional_id);
    let leader = {
        let image = coordinators.common.image.get();
        let topic_id = image.topic_id(TRANSACTION_STATE_TOPIC);
        image.current_leader(topic_id, partition, &settings.listeners.inter_broker)
    };
    if leader.leader_id == coordinators.common.node_id {
        let errors = match protocol.adds() {
            true => add(membership, coordinators, now).await,
            false => verify(membership, coordinators, now).await,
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
        Channel::Transactions(membership.producer.id as u32 % coordinators.common.connections_per_broker());
    let mut waited_ms = 0;
    loop {
        let response = coordinators
            .common
            .host
            .peers
            .call(to.clone(), channel, REQUEST_TIMEOUT_MS, request(&membership, protocol))
            .await;
        coordinators
            .common
            .host
            .events
            .check(ApiKey::AddPartitionsToTxn, response.as_ref().map(|it| it.error_code));
        let errors = match response {
            Ok(response) => errors_in(response),
            Err(_) => MembershipErrors::Same(ErrorCode::NetworkException),
        };
        // A coordinator of Kafka does not wait.
        let must_wait = protocol.adds() && errors.has(ErrorCode::ConcurrentTransactions);
        if !must_wait || waited_ms >= transactions.retry_backoff_max_ms {
            return errors.map(|error| protocol.error(error));
        }
        waited_ms += transactions.retry_backoff_ms;
        let pause = Gather::new(1);
        let _timer = coordinators.common.host.timers.arm(now.mono.plus_ms(waited_ms.into()), pause.clone());
        pause.wait().await;
    }
}

async fn add(membership: Membership, coordinators: &Coordinators, now: Now) -> MembershipErrors {
    let Membership { transactional_id, producer, partitions } = membership;
    let id = transactional_id.clone();
    let client_version = WITH_EPOCH_BUMP;
    let add = AddPartitions { transactional_id, producer, partitions, client_version };
    let asked = super::begin(coordinators, &id, now, |shard, request, settings, now| {
        shard.add_partitions(request, add, settings, now)
    });
    errors_of(super::finish(&coordinators.common, asked).await)
}

async fn verify(membership: Membership, coordinators: &Coordinators, now: Now) -> MembershipErrors {
    let Membership { transactional_id: id, producer, partitions } = membership;
    let asked = super::begin(coordinators, &id, now, |shard, request, _, _| {
        shard.verify_partitions(request, &id, producer, &partitions)
    });
    errors_of(super::finish(&coordinators.common, asked).await)
}

fn request(membership: &Membership, protocol: ClientProtocol) -> AddPartitionsToTxnRequest {
    let topics = membership.partitions.iter().map(|topic| AddPartitionsToTxnTopic {
        name: topic.topic.clone(),
        partitions: topic.partition_ids.clone(),
    });
    let transaction = AddPartitionsToTxnTransaction {
        transactional_id: membership.transactional_id.clone(),
        producer_id: membership.producer.id,
        producer_epoch: membership.producer.epoch,
        verify_only: !protocol.adds(),
        topics: topics.collect(),
    };
    AddPartitionsToTxnRequest { transactions: vec![transaction], ..AddPartitionsToTxnRequest::default() }
}

/// The result of a decision of the coordinator.
pub fn errors_of(response: Result<TransactionResponse, ErrorCode>) -> MembershipErrors {
    match response {
        Ok(TransactionResponse::Done(_)) => MembershipErrors::NONE,
        Ok(TransactionResponse::Verified(missing)) => {
            let each = missing.into_iter().flat_map(|PartitionsSchema { topic, partition_ids }| {
                partition_ids.into_iter().map(move |id| (topic.clone(), id, ErrorCode::TransactionAbortable))
            });
            MembershipErrors::Each(each.collect())
        }
        Ok(TransactionResponse::Refused(error)) | Err(error) => MembershipErrors::Same(error),
        Ok(TransactionResponse::NeedsProducerId) => unreachable!("no partition needs a new producer id"),
    }
}

fn errors_in(response: AddPartitionsToTxnResponse) -> MembershipErrors {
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
