//! The list of transactional ids.

use std::collections::BTreeMap;

use klamm_client_core::{ClientFault, Cluster, CoordinatorType};
use klamm_wire::ListTransactionsRequest;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::transaction::{OPEN_STATES, Transaction, describe_some};
use crate::brokers::ask::Missing;
use crate::brokers::coordinators;
use crate::page::{Page, Search, natural};
use crate::{FaultKind, Result};

/// Maximum number of ids in a request.
const BATCH: usize = 1_000;

crate::list_query! {
    /// The search covers transactional ids and producer ids.
    pub struct TransactionQuery sorted by TransactionSort {
        /// Only ids with an open transaction.
        pub open: bool,
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum TransactionSort {
    #[default]
    Id,
    State,
    Duration,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct TransactionList {
    #[serde(flatten)]
    pub page: Page<Transaction>,
    pub missing: Vec<Missing>,
}

/// The transactional ids that the user may describe.
pub struct Transactions {
    pub(super) all: Vec<Transaction>,
    pub(super) missing: Vec<Missing>,
}

impl Transactions {
    /// # Errors
    /// No broker responds.
    pub async fn load(cluster: &Cluster, only_open: bool) -> Result<Transactions> {
        let state_filters = OPEN_STATES.into_iter().filter(|_| only_open).map(str::to_owned).collect();
        let request = ListTransactionsRequest { state_filters, ..ListTransactionsRequest::default() };
        let ask = |broker| of_coordinator(cluster, broker, &request);
        let (parts, missing) = coordinators::list(cluster, CoordinatorType::Transaction, ask).await?;
        let mut all: Vec<Transaction> = parts.into_values().flatten().collect();
        all.sort_by(|a, b| natural(&a.transactional_id, &b.transactional_id));
        Ok(Transactions { all, missing })
    }

    pub fn list(&self, query: &TransactionQuery) -> TransactionList {
        let search = Search::new(&query.search);
        let found = self.all.iter().filter(|one| {
            (!query.open || one.is_open()) && search.matches(&[&one.transactional_id, &one.producer_id])
        });
        let page = query.window().page(found, |a, b| match query.sort {
            TransactionSort::Id => natural(&a.transactional_id, &b.transactional_id),
            TransactionSort::State => a.state.cmp(&b.state),
            TransactionSort::Duration => a.duration_ms.cmp(&b.duration_ms),
        });
        TransactionList { page: page.map(Transaction::clone), missing: self.missing.clone() }
    }
}

/// Lists the ids of a broker, and describes those with an open transaction.
async fn of_coordinator(
    cluster: &Cluster,
    broker: i32,
    request: &ListTransactionsRequest,
) -> Result<Vec<Transaction>> {
    let mut all = listed(cluster, broker, request).await?;
    let open =
        Vec::from_iter(all.values().filter(|one| one.is_open()).map(|one| one.transactional_id.clone()));
    for ids in open.chunks(BATCH) {
        for described in describe_some(cluster, broker, ids.to_vec()).await? {
            match described {
                Ok(one) => drop(all.insert(one.transactional_id.clone(), one)),
                // It has expired since it was listed.
                Err(fault) if fault.kind == FaultKind::NotFound => {}
                Err(fault) => return Err(fault),
            }
        }
    }
    Ok(all.into_values().collect())
}

async fn listed(
    cluster: &Cluster,
    coordinator: i32,
    request: &ListTransactionsRequest,
) -> Result<BTreeMap<String, Transaction>> {
    let ask = || async {
        let response = cluster.node(coordinator).await?.call(request).await?;
        ClientFault::check(response.error_code, None).map(|()| response.transaction_states)
    };
    let listed = cluster.retry(ask).await?.into_iter().map(|one| Transaction {
        transactional_id: one.transactional_id,
        state: one.transaction_state,
        coordinator,
        producer_id: one.producer_id.to_string(),
        ..Transaction::default()
    });
    Ok(listed.map(|one| (one.transactional_id.clone(), one)).collect())
}
