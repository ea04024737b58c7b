//! DescribeTransactions (key 65), version 0: state, producer and partitions of transactional ids (KIP-664).

use klamm_base::ErrorCode;
use klamm_coordinator::txn::records::TransactionLogValue;
use klamm_coordinator::txn::transitions::status;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_wire::describe_transactions::{TopicData, TransactionState};
use klamm_wire::{ApiKey, DescribeTransactionsRequest, DescribeTransactionsResponse};

use crate::Coordinators;

pub static API: Api<Coordinators> = Api {
    key: ApiKey::DescribeTransactions,
    versions: 0..=0,
    owner: Owner::TransactionCoordinator,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[
        (Operation::Describe, ResourceType::TransactionalId),
        (Operation::Describe, ResourceType::Topic),
    ]),
    cost: Cost::Request,
    handler: handler!(coordinators, |context, request| handle(coordinators, context, request)),
};

pub fn handle(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: DescribeTransactionsRequest,
) -> DescribeTransactionsResponse {
    let describe = |id: String| {
        let described = describe(coordinators, context, &id);
        let refused = |error: ErrorCode| TransactionState { error_code: error.code(), ..Default::default() };
        TransactionState { transactional_id: id, ..described.unwrap_or_else(refused) }
    };
    DescribeTransactionsResponse {
        transaction_states: request.transactional_ids.into_iter().map(describe).collect(),
        ..DescribeTransactionsResponse::default()
    }
}

fn describe(
    coordinators: &Coordinators,
    context: &RequestContext,
    transactional_id: &str,
) -> Result<TransactionState, ErrorCode> {
    let rights = coordinators.common.rights(context);
    rights.check(Operation::Describe, Resource::TransactionalId(transactional_id))?;
    if transactional_id.is_empty() {
        return Err(ErrorCode::InvalidRequest);
    }
    let value = coordinators.transactions.read(&coordinators.common.settings(), transactional_id, |shard| {
        shard.get(transactional_id).map(|transaction| transaction.value.clone())
    });
    let value = value?.ok_or(ErrorCode::TransactionalIdNotFound)?;
    let topics = value.partitions().iter();
    let topics = topics.filter(|topic| rights.allow(Operation::Describe, Resource::Topic(&topic.topic)));
    let topics = topics
        .map(|topic| TopicData { topic: topic.topic.clone(), partitions: topic.partition_ids.clone() })
        .collect();
    let TransactionLogValue { producer_id, producer_epoch, transaction_timeout_ms, .. } = value;
    Ok(TransactionState {
        transaction_state: status::name(value.transaction_status).to_owned(),
        transaction_timeout_ms,
        transaction_start_time_ms: value.transaction_start_timestamp_ms,
        producer_id,
        producer_epoch,
        topics,
        ..TransactionState::default()
    })
}
