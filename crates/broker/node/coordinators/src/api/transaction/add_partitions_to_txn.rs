//! AddPartitionsToTxn (key 24), versions 0-5: adds partitions to the transaction of a producer.
//!
//! | version | adds |
//! |---|---|
//! | 2 | PRODUCER_FENCED |
//! | 3 | flexible |
//! | 4 | several transactions, and verification; only brokers send it (KIP-890) |
//! | 5 | TRANSACTION_ABORTABLE |

use klamm_base::ErrorCode;
use klamm_coordinator::txn::contract::{AddPartitions, Producer};
use klamm_coordinator::txn::records::PartitionsSchema;
use klamm_coordinator::txn::transitions::WITH_EPOCH_BUMP;
use klamm_node_data::transactions::MembershipErrors;
use klamm_node_host::Common;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::usage::ADD_PARTITIONS_OF_BROKERS;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::internal_topics::is_internal;
use klamm_node_host::request::RequestContext;
use klamm_wire::add_partitions_to_txn::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnResult, AddPartitionsToTxnTopic,
    AddPartitionsToTxnTopicResult, AddPartitionsToTxnTransaction,
};
use klamm_wire::{AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, ApiKey};

use super::membership::errors_of;
use super::{Asked, begin, finish, known_error};
use crate::Coordinators;

pub static API: Api<Coordinators> = Api {
    key: ApiKey::AddPartitionsToTxn,
    versions: 0..=5,
    owner: Owner::TransactionCoordinator,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[
        (Operation::Write, ResourceType::TransactionalId),
        (Operation::Write, ResourceType::Topic),
        (Operation::ClusterAction, ResourceType::Cluster),
    ]),
    cost: Cost::Request,
    handler: handler!(coordinators, |context, request| handle(coordinators, context, request).await),
};

const FIRST_WITH_FENCED: i16 = 2;

pub async fn handle(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: AddPartitionsToTxnRequest,
) -> AddPartitionsToTxnResponse {
    if context.api_version < ADD_PARTITIONS_OF_BROKERS {
        let transaction = AddPartitionsToTxnTransaction {
            transactional_id: request.v3_and_below_transactional_id,
            producer_id: request.v3_and_below_producer_id,
            producer_epoch: request.v3_and_below_producer_epoch,
            verify_only: false,
            topics: request.v3_and_below_topics,
        };
        let asked = check_client(&coordinators.common, context, &transaction)
            .map(|()| ask(coordinators, context, &transaction));
        let results_by_topic_v3_and_below =
            results(&coordinators.common, context, &transaction.topics, asked).await;
        return AddPartitionsToTxnResponse {
            results_by_topic_v3_and_below,
            ..AddPartitionsToTxnResponse::default()
        };
    }
    if let Err(denied) =
        coordinators.common.rights(context).check(Operation::ClusterAction, Resource::Cluster)
    {
        let error_code = ErrorCode::from(denied).code();
        return AddPartitionsToTxnResponse { error_code, ..AddPartitionsToTxnResponse::default() };
    }
    // All are decided before the first response is awaited.
    let asked: Vec<_> = request
        .transactions
        .into_iter()
        .map(|transaction| {
            let asked = check_existence(&coordinators.common, &transaction.topics)
                .map(|()| ask(coordinators, context, &transaction));
            (transaction, asked)
        })
        .collect();
    let mut results_by_transaction = Vec::with_capacity(asked.len());
    for (AddPartitionsToTxnTransaction { transactional_id, topics, .. }, asked) in asked {
        let topic_results = results(&coordinators.common, context, &topics, asked).await;
        results_by_transaction.push(AddPartitionsToTxnResult { transactional_id, topic_results });
    }
    AddPartitionsToTxnResponse { results_by_transaction, ..AddPartitionsToTxnResponse::default() }
}

fn ask(
    coordinators: &Coordinators,
    context: &RequestContext,
    transaction: &AddPartitionsToTxnTransaction,
) -> Asked {
    let producer = Producer { id: transaction.producer_id, epoch: transaction.producer_epoch };
    let partitions: Vec<_> = transaction
        .topics
        .iter()
        .map(|topic| PartitionsSchema { topic: topic.name.clone(), partition_ids: topic.partitions.clone() })
        .collect();
    let id = &transaction.transactional_id;
    begin(coordinators, id, context.now, |shard, request, settings, now| {
        if transaction.verify_only {
            return shard.verify_partitions(request, id, producer, &partitions);
        }
        let client_version =
            if context.api_version < ADD_PARTITIONS_OF_BROKERS { 0 } else { WITH_EPOCH_BUMP };
        let add = AddPartitions { transactional_id: id.clone(), producer, partitions, client_version };
        shard.add_partitions(request, add, settings, now)
    })
}

/// The errors of partitions that the client may not write to, or that do not exist. Then the others are not added.
fn check_client(
    common: &Common,
    context: &RequestContext,
    transaction: &AddPartitionsToTxnTransaction,
) -> Result<(), MembershipErrors> {
    let rights = common.rights(context);
    rights
        .check(Operation::Write, Resource::TransactionalId(&transaction.transactional_id))
        .map_err(|denied| MembershipErrors::Same(denied.into()))?;
    let is_allowed =
        |topic: &str| !is_internal(topic) && rights.allow(Operation::Write, Resource::Topic(topic));
    check(common, &transaction.topics, is_allowed)
}

fn check_existence(common: &Common, topics: &[AddPartitionsToTxnTopic]) -> Result<(), MembershipErrors> {
    check(common, topics, |_| true)
}

fn check(
    common: &Common,
    topics: &[AddPartitionsToTxnTopic],
    is_allowed: impl Fn(&str) -> bool,
) -> Result<(), MembershipErrors> {
    let image = common.image.get();
    let error = |topic: &str, partition: i32| match image.topics.by_name(topic) {
        _ if !is_allowed(topic) => ErrorCode::TopicAuthorizationFailed,
        Some(topic) if topic.partition(partition).is_some() => ErrorCode::OperationNotAttempted,
        _ => ErrorCode::UnknownTopicOrPartition,
    };
    let each = topics.iter().flat_map(|topic| {
        topic
            .partitions
            .iter()
            .map(|partition| (topic.name.clone(), *partition, error(&topic.name, *partition)))
    });
    let each: Vec<_> = each.collect();
    match each.iter().all(|(_, _, error)| *error == ErrorCode::OperationNotAttempted) {
        true => Ok(()),
        false => Err(MembershipErrors::Each(each)),
    }
}

async fn results(
    common: &Common,
    context: &RequestContext,
    topics: &[AddPartitionsToTxnTopic],
    asked: Result<Asked, MembershipErrors>,
) -> Vec<AddPartitionsToTxnTopicResult> {
    let errors = match asked {
        Ok(asked) => errors_of(finish(common, asked).await),
        Err(errors) => errors,
    };
    let knows_fenced = context.api_version >= FIRST_WITH_FENCED;
    let partition = |topic: &str, partition: i32| AddPartitionsToTxnPartitionResult {
        partition_index: partition,
        partition_error_code: known_error(errors.get(topic, partition), knows_fenced).code(),
    };
    let topics = topics.iter().map(|topic| AddPartitionsToTxnTopicResult {
        name: topic.name.clone(),
        results_by_partition: topic.partitions.iter().map(|id| partition(&topic.name, *id)).collect(),
    });
    topics.collect()
}
