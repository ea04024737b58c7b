//! AddOffsetsToTxn (key 25), versions 0-4: adds the offsets of a group to the transaction of a producer.
//!
//! | version | adds |
//! |---|---|
//! | 2 | PRODUCER_FENCED |
//! | 3 | flexible |
//! | 4 | TRANSACTION_ABORTABLE (KIP-890) |

use klamm_base::ErrorCode;
use klamm_coordinator::txn::contract::{AddPartitions, Producer};
use klamm_coordinator::txn::records::PartitionsSchema;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_wire::{AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, ApiKey};

use super::{begin, finish, known_error};
use crate::{Coordinators, GROUP_METADATA_TOPIC};

pub static API: Api<Coordinators> = Api {
    key: ApiKey::AddOffsetsToTxn,
    versions: 0..=4,
    owner: Owner::TransactionCoordinator,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[
        (Operation::Write, ResourceType::TransactionalId),
        (Operation::Read, ResourceType::Group),
    ]),
    cost: Cost::Request,
    handler: handler!(coordinators, |context, request| handle(coordinators, context, request).await),
};

const FIRST_WITH_FENCED: i16 = 2;

pub async fn handle(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: AddOffsetsToTxnRequest,
) -> AddOffsetsToTxnResponse {
    let error = add(coordinators, context, request).await.err().unwrap_or(ErrorCode::None);
    let error_code = known_error(error, context.api_version >= FIRST_WITH_FENCED).code();
    AddOffsetsToTxnResponse { error_code, ..AddOffsetsToTxnResponse::default() }
}

async fn add(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: AddOffsetsToTxnRequest,
) -> Result<(), ErrorCode> {
    let AddOffsetsToTxnRequest { transactional_id, producer_id, producer_epoch, group_id } = request;
    let rights = coordinators.common.rights(context);
    rights.check(Operation::Write, Resource::TransactionalId(&transactional_id))?;
    rights.check(Operation::Read, Resource::Group(&group_id))?;
    let partition = coordinators.groups.partition_for(&coordinators.common.settings(), &group_id);
    let offsets = PartitionsSchema { topic: GROUP_METADATA_TOPIC.to_owned(), partition_ids: vec![partition] };
    let producer = Producer { id: producer_id, epoch: producer_epoch };
    let id = transactional_id.clone();
    // Clients of `transaction.version` 2 do not send this request.
    let add = AddPartitions { transactional_id, producer, partitions: vec![offsets], client_version: 0 };
    let asked = begin(coordinators, &id, context.now, |shard, request, settings, now| {
        shard.add_partitions(request, add, settings, now)
    });
    finish(&coordinators.common, asked).await.map(|_| ())
}
