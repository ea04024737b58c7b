//! ListTransactions (key 66), versions 0-2: the transactional ids that this broker coordinates (KIP-664).
//!
//! | version | adds |
//! |---|---|
//! | 1 | a filter by duration (KIP-994) |
//! | 2 | a filter by a pattern for the transactional id (KIP-1152) |

use klamm_base::{ErrorCode, Now};
use klamm_coordinator::re2::{Alphabet, Pattern};
use klamm_coordinator::txn::records::TransactionLogValue;
use klamm_coordinator::txn::transitions::status;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_node_host::waiting::gather::pause;
use klamm_wire::list_transactions::TransactionState;
use klamm_wire::{ApiKey, ListTransactionsRequest, ListTransactionsResponse};

use crate::Coordinators;

pub static API: Api<Coordinators> = Api {
    key: ApiKey::ListTransactions,
    versions: 0..=2,
    owner: Owner::TransactionCoordinator,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[(Operation::Describe, ResourceType::TransactionalId)]),
    cost: Cost::Listing,
    handler: handler!(coordinators, |context, request| handle(coordinators, context, &request).await),
};

/// Bytes of transactional ids that are compared with the pattern before other requests run.
const BYTES_AT_A_TIME: usize = 32 * 1024;

/// Lists the transactional ids that the client may describe.
pub async fn handle(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: &ListTransactionsRequest,
) -> ListTransactionsResponse {
    let unknown = request.state_filters.iter().filter(|name| !status::NAMES.contains(&name.as_str()));
    match list(coordinators, context, request).await {
        Ok(transaction_states) => ListTransactionsResponse {
            unknown_state_filters: unknown.cloned().collect(),
            transaction_states,
            ..ListTransactionsResponse::default()
        },
        Err(error) => {
            ListTransactionsResponse { error_code: error.code(), ..ListTransactionsResponse::default() }
        }
    }
}

async fn list(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: &ListTransactionsRequest,
) -> Result<Vec<TransactionState>, ErrorCode> {
    let pattern = request.transactional_id_pattern.as_deref().filter(|pattern| !pattern.is_empty());
    let compile =
        |pattern| Pattern::new(pattern, Alphabet::Unicode).ok_or(ErrorCode::InvalidRegularExpression);
    let pattern = pattern.map(compile).transpose()?;
    let mut found = coordinators.transactions.read_all(|shard| {
        shard.iter().filter(|(_, value)| is_listed(request, value, context.now)).map(listed).collect()
    })?;
    let may_describe = |id: &str| {
        coordinators.common.rights(context).allow(Operation::Describe, Resource::TransactionalId(id))
    };
    found.retain(|state: &TransactionState| may_describe(&state.transactional_id));
    // Compared last: it takes longest, and no lock is held any more.
    match pattern {
        Some(pattern) => Ok(matching(&pattern, found).await),
        None => Ok(found),
    }
}

async fn matching(pattern: &Pattern, all: Vec<TransactionState>) -> Vec<TransactionState> {
    let mut matching = Vec::new();
    let mut left = BYTES_AT_A_TIME;
    for state in all {
        match left.checked_sub(state.transactional_id.len()) {
            Some(less) => left = less,
            None => {
                pause().await;
                left = BYTES_AT_A_TIME;
            }
        }
        if pattern.matches(&state.transactional_id) {
            matching.push(state);
        }
    }
    matching
}

fn listed((transactional_id, value): (&str, &TransactionLogValue)) -> TransactionState {
    TransactionState {
        transactional_id: transactional_id.to_owned(),
        producer_id: value.producer_id,
        transaction_state: status::name(value.transaction_status).to_owned(),
    }
}

/// Whether a transaction passes all filters but the pattern.
fn is_listed(request: &ListTransactionsRequest, value: &TransactionLogValue, now: Now) -> bool {
    let ListTransactionsRequest { state_filters, producer_id_filters, duration_filter, .. } = request;
    let open_ms = now.wall_ms.saturating_sub(value.transaction_start_timestamp_ms);
    (producer_id_filters.is_empty() || producer_id_filters.contains(&value.producer_id))
        && (state_filters.is_empty()
            || state_filters.iter().any(|name| name == status::name(value.transaction_status)))
        && (*duration_filter < 0 || open_ms > *duration_filter)
}
