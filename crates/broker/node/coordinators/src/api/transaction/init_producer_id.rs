//! InitProducerId (key 22), versions 0-5.
//!
//! | version | adds |
//! |---|---|
//! | 2 | flexible |
//! | 3 | resuming with id and epoch (KIP-360) |
//! | 4 | PRODUCER_FENCED |
//! | 5 | errors of KIP-890 |
//!
//! Version 6 (KIP-939) is unstable in Kafka 4.4. A request waits for a new block of ids; Kafka responds with
//! COORDINATOR_LOAD_IN_PROGRESS.

use klamm_base::ErrorCode;
use klamm_coordinator::txn::contract::{InitProducer, Producer};
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_wire::{ApiKey, InitProducerIdRequest, InitProducerIdResponse};

use super::{ask_for_producer, known_error};
use crate::Coordinators;

pub static API: Api<Coordinators> = Api {
    key: ApiKey::InitProducerId,
    versions: 0..=5,
    owner: Owner::TransactionCoordinator,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[
        (Operation::Write, ResourceType::TransactionalId),
        (Operation::IdempotentWrite, ResourceType::Cluster),
        (Operation::Write, ResourceType::Topic),
    ]),
    cost: Cost::Request,
    handler: handler!(coordinators, |context, request| handle(coordinators, context, request).await),
};

const FIRST_WITH_FENCED: i16 = 4;

pub async fn handle(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: InitProducerIdRequest,
) -> InitProducerIdResponse {
    match init(coordinators, context, &request).await {
        Ok(Producer { id, epoch }) => InitProducerIdResponse {
            producer_id: id,
            producer_epoch: epoch,
            ..InitProducerIdResponse::default()
        },
        Err(error) => InitProducerIdResponse {
            error_code: known_error(error, context.api_version >= FIRST_WITH_FENCED).code(),
            producer_id: -1,
            producer_epoch: -1,
            ..InitProducerIdResponse::default()
        },
    }
}

async fn init(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: &InitProducerIdRequest,
) -> Result<Producer, ErrorCode> {
    let rights = coordinators.common.rights(context);
    match request.transactional_id.as_deref() {
        Some(id) => rights.check(Operation::Write, Resource::TransactionalId(id))?,
        None if rights.allow_any(Operation::Write, ResourceType::Topic) => {}
        None => rights.check(Operation::IdempotentWrite, Resource::Cluster)?,
    }
    if (request.producer_id == -1) != (request.producer_epoch == -1) {
        return Err(ErrorCode::InvalidRequest);
    }
    let max_timeout_ms = coordinators.common.settings().transactions.max_timeout_ms;
    let transactional_id = match request.transactional_id.as_deref() {
        None => return Ok(Producer { id: coordinators.next_producer_id(context).await?, epoch: 0 }),
        Some("") => return Err(ErrorCode::InvalidRequest),
        Some(id) => id,
    };
    if !(1..=max_timeout_ms).contains(&request.transaction_timeout_ms) {
        return Err(ErrorCode::InvalidTransactionTimeout);
    }
    let known = Producer { id: request.producer_id, epoch: request.producer_epoch };
    let init = InitProducer {
        transactional_id: transactional_id.to_owned(),
        timeout_ms: request.transaction_timeout_ms,
        continues: (known.id != -1).then_some(known),
        new_id: None,
    };
    ask_for_producer(coordinators, context, transactional_id, |shard, request, new_id, settings, now| {
        shard.init_producer(request, InitProducer { new_id, ..init.clone() }, settings, now)
    })
    .await
}
