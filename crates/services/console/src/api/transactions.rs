//! Transactions, and the producers of partitions.

use std::time::Duration;

use klamm_operations::Result;
use klamm_operations::transactions::hanging::{self, AbortHanging, HangingQuery};
use klamm_operations::transactions::list::{TransactionList, TransactionQuery, Transactions};
use klamm_operations::transactions::producers::{self, ProducerQuery, Producers};
use klamm_operations::transactions::terminate::TerminateTransaction;
use klamm_operations::transactions::transaction::{self, Transaction};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::routing::{Call, Method, Routes};

const LIST_AGE_MAX: Duration = Duration::from_secs(3);

pub fn routes(api: &mut Routes) {
    api.get("/transactions", "List transactional ids", list);
    api.get("/transactions/{transactional_id}", "Describe a transactional id", one);
    let terminate = "/transactions/{transactional_id}/terminate";
    api.change::<TerminateTransaction>(Method::Post, terminate, "Abort a transaction and fence its producer");
    api.get("/topics/{topic}/producers", "List the producers of a topic's partitions", of_topic);
    api.get("/hanging-transactions", "Find hanging transactions", find_hanging);
    api.change::<AbortHanging>(Method::Post, "/hanging-transactions/abort", "Abort a hanging transaction");
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct TransactionalId {
    transactional_id: String,
}

async fn list(call: Call, query: TransactionQuery) -> Result<TransactionList> {
    let load = Transactions::load(call.cluster(), query.open);
    Ok(call.cached(format!("transactions {}", query.open), LIST_AGE_MAX, load).await?.list(&query))
}

async fn one(call: Call, id: TransactionalId) -> Result<Transaction> {
    transaction::describe(call.cluster(), &id.transactional_id).await
}

async fn of_topic(call: Call, query: ProducerQuery) -> Result<Producers> {
    producers::of_topic(call.cluster(), &query).await
}

async fn find_hanging(call: Call, query: HangingQuery) -> Result<Producers> {
    hanging::find(call.cluster(), &query).await
}
