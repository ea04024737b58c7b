//! The state of transactional ids.

use klamm_client_core::{ClientFault, Cluster, CoordinatorType};
use klamm_wire::DescribeTransactionsRequest;
use klamm_wire::describe_transactions::{TopicData, TransactionState};
use schemars::JsonSchema;
use serde::Serialize;

use crate::brokers::coordinators;
use crate::groups::group::TopicPartitions;
use crate::{Fault, FaultKind, Result};

/// The default of `transaction.timeout.ms`.
const LONG_RUNNING_MS: i64 = 60_000;

/// A transactional id, and its transaction if one is open.
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
pub struct Transaction {
    pub transactional_id: String,
    /// Kafka's name, such as `Ongoing` or `CompleteCommit`.
    pub state: String,
    /// The id of the broker.
    pub coordinator: i32,
    pub producer_id: String,
    /// The epoch of the producer. A list has the epoch and the timeout only for open transactions.
    pub producer_epoch: Option<i16>,
    pub timeout_ms: Option<i32>,
    /// The start of the open transaction, in milliseconds since 1970.
    pub start_time_ms: Option<i64>,
    pub duration_ms: Option<i64>,
    /// Open for more than a minute. Consumers with `read_committed` cannot pass its first record.
    pub is_long_running: bool,
    /// The partitions of the open transaction, as far as the user may describe them.
    pub topics: Vec<TopicPartitions>,
}

/// The states of a transaction whose markers are not all written.
pub(super) const OPEN_STATES: [&str; 4] = ["Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence"];

impl Transaction {
    pub fn is_open(&self) -> bool {
        OPEN_STATES.contains(&self.state.as_str())
    }
}

/// # Errors
/// The id does not exist, the user may not describe it, or its coordinator does not respond.
pub async fn describe(cluster: &Cluster, id: &str) -> Result<Transaction> {
    let unknown = || {
        Fault::not_found(format!("transactional id {id} does not exist"))
            .with_remedy("`klamm transaction list` shows the ids.")
    };
    let ask = |broker| async move {
        describe_some(cluster, broker, vec![id.to_owned()]).await?.pop().unwrap_or_else(|| Err(unknown()))
    };
    coordinators::ask(cluster, CoordinatorType::Transaction, id, ask).await.map_err(|fault| {
        match fault.kind {
            FaultKind::NotFound => unknown(),
            _ => fault.context(format!("cannot describe transactional id {id}")),
        }
    })
}

/// Ids of one coordinator, each with its own result.
pub(super) async fn describe_some(
    cluster: &Cluster,
    broker: i32,
    transactional_ids: Vec<String>,
) -> Result<Vec<Result<Transaction>>> {
    let response =
        cluster.node(broker).await?.call(&DescribeTransactionsRequest { transactional_ids }).await?;
    let now_ms = crate::now_ms();
    Ok(response.transaction_states.into_iter().map(|state| described(broker, state, now_ms)).collect())
}

fn described(coordinator: i32, found: TransactionState, now_ms: i64) -> Result<Transaction> {
    ClientFault::check(found.error_code, None)?;
    // The start time of a completed transaction stays in the state.
    let is_open = OPEN_STATES.contains(&found.transaction_state.as_str());
    let start_time_ms = Some(found.transaction_start_time_ms).filter(|start| is_open && *start >= 0);
    let duration_ms = start_time_ms.map(|start| (now_ms - start).max(0));
    let topic = |TopicData { topic, mut partitions }| {
        partitions.sort();
        TopicPartitions { topic, partitions }
    };
    Ok(Transaction {
        transactional_id: found.transactional_id,
        state: found.transaction_state,
        coordinator,
        producer_id: found.producer_id.to_string(),
        producer_epoch: Some(found.producer_epoch),
        timeout_ms: Some(found.transaction_timeout_ms),
        start_time_ms,
        duration_ms,
        is_long_running: duration_ms.is_some_and(|duration| duration > LONG_RUNNING_MS),
        topics: found.topics.into_iter().map(topic).collect(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_open_transactions_have_a_duration() {
        let after = |state: &str, now_ms| {
            let transaction_state = state.to_owned();
            let found = TransactionState {
                transaction_state,
                transaction_start_time_ms: 1_000,
                ..Default::default()
            };
            described(1, found, now_ms).map(|found| (found.duration_ms, found.is_long_running)).unwrap()
        };
        assert_eq!(after("Ongoing", 61_000), (Some(60_000), false));
        assert_eq!(after("PrepareCommit", 61_001), (Some(60_001), true));
        assert_eq!(after("Ongoing", 0), (Some(0), false));
        assert_eq!(after("CompleteCommit", 900_000), (None, false));
    }
}
