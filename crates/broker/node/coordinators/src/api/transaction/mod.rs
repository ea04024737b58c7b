//! APIs of the transaction coordinators, and what other APIs ask them ([`membership`]).

pub mod add_offsets_to_txn;
pub mod add_partitions_to_txn;
pub mod describe_transactions;
pub mod end_txn;
pub mod init_producer_id;
pub mod list_transactions;
pub(crate) mod membership;
pub mod write_txn_markers;

use klamm_base::{ErrorCode, Now};
use klamm_coordinator::shard::RequestId;
use klamm_coordinator::txn::contract::{
    Producer, TransactionResponse, TransactionResult, TransactionSettings,
};
use klamm_coordinator::txn::shard::TransactionShard;
use klamm_node_host::Common;
use klamm_node_host::events::RequestEvent;
use klamm_node_host::request::RequestContext;

use crate::{Coordinators, ResponseFuture};

/// A question to the coordinator of a transactional id, already decided.
type Asked = Result<ResponseFuture<TransactionResponse>, ErrorCode>;

/// Lets the coordinator decide. Its response may come much later.
fn begin(
    coordinators: &Coordinators,
    transactional_id: &str,
    now: Now,
    decide: impl FnOnce(&mut TransactionShard, RequestId, &TransactionSettings, Now) -> TransactionResult,
) -> Asked {
    if transactional_id.is_empty() {
        return Err(ErrorCode::InvalidRequest);
    }
    let settings = coordinators.common.settings();
    coordinators.transactions.ask(&settings, &coordinators.common.image, transactional_id, now, decide)
}

async fn finish(common: &Common, asked: Asked) -> Result<TransactionResponse, ErrorCode> {
    match asked?.await {
        TransactionResponse::Refused(error) => {
            if error == ErrorCode::PolicyViolation {
                let settings = "klamm.transaction.memory.max.bytes";
                let refused = "a transactional id, or partitions of its transaction".to_owned();
                common.log(RequestEvent::LimitReached { refused, settings });
            }
            Err(error)
        }
        response => Ok(response),
    }
}

/// Sends the coordinator a request whose response has the producer's id and epoch. If the epochs are exhausted, the
/// request is repeated with a new producer id.
async fn ask_for_producer(
    coordinators: &Coordinators,
    context: &RequestContext,
    transactional_id: &str,
    mut decide: impl FnMut(
        &mut TransactionShard,
        RequestId,
        Option<i64>,
        &TransactionSettings,
        Now,
    ) -> TransactionResult,
) -> Result<Producer, ErrorCode> {
    let mut new_id = None;
    loop {
        let asked = begin(coordinators, transactional_id, context.now, |shard, request, settings, now| {
            decide(shard, request, new_id, settings, now)
        });
        match finish(&coordinators.common, asked).await? {
            TransactionResponse::Done(producer) => return Ok(producer),
            TransactionResponse::NeedsProducerId => {
                new_id = Some(coordinators.next_producer_id(context).await?)
            }
            response => unreachable!("{response:?} to a request for a producer"),
        }
    }
}

/// Replaces PRODUCER_FENCED for clients whose version of the API does not know it.
fn known_error(error: ErrorCode, knows_fenced: bool) -> ErrorCode {
    match error {
        ErrorCode::ProducerFenced if !knows_fenced => ErrorCode::InvalidProducerEpoch,
        error => error,
    }
}
