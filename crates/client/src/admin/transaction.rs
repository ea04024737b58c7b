//! Transactions as their coordinators know them (KIP-664).

use std::collections::BTreeMap;
use std::time::Duration;

use klamm_client_core::TopicPartition;
use klamm_client_core::admin::transactions;

use super::client::Admin;
use super::node::Node;
use super::outcome::cannot;
use crate::error::Result;

/// The state of a transactional id.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// let is_open = admin.describe_transaction("billing-3").await?.state == klamm_client::admin::TransactionState::Ongoing;
/// # Ok(()) }
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum TransactionState {
    /// The producer has not begun a transaction.
    Empty,
    /// A transaction is open.
    Ongoing,
    /// The coordinator writes the markers of a commit.
    PrepareCommit,
    /// The coordinator writes the markers of an abort.
    PrepareAbort,
    /// The last transaction was committed.
    CompleteCommit,
    /// The last transaction was aborted.
    CompleteAbort,
    /// The coordinator fences the producer.
    PrepareEpochFence,
    /// A state that this client does not know.
    Unknown,
}

impl TransactionState {
    fn of(name: &str) -> TransactionState {
        match name {
            "Empty" => TransactionState::Empty,
            "Ongoing" => TransactionState::Ongoing,
            "PrepareCommit" => TransactionState::PrepareCommit,
            "PrepareAbort" => TransactionState::PrepareAbort,
            "CompleteCommit" => TransactionState::CompleteCommit,
            "CompleteAbort" => TransactionState::CompleteAbort,
            "PrepareEpochFence" => TransactionState::PrepareEpochFence,
            _ => TransactionState::Unknown,
        }
    }
}

/// Which transactional ids are listed: those that meet all conditions.
///
/// ```
/// let filter = klamm_client::admin::TransactionFilter::all().id_pattern("billing-.*");
/// ```
#[derive(Clone, Debug)]
#[must_use]
pub struct TransactionFilter(transactions::TransactionFilter);

impl TransactionFilter {
    /// No conditions.
    pub fn all() -> TransactionFilter {
        TransactionFilter(transactions::TransactionFilter::default())
    }

    /// Selects the transactional ids with this producer id, or with a producer id of an earlier call.
    pub fn producer_id(mut self, id: i64) -> TransactionFilter {
        self.0.producer_ids.push(id);
        self
    }

    /// Selects the transactional ids whose last transaction began more than this time ago. It needs Kafka 3.8.
    pub fn older_than(mut self, age: Duration) -> TransactionFilter {
        self.0.duration_ms = Some(age.as_millis().try_into().unwrap_or(i64::MAX));
        self
    }

    /// Selects the transactional ids that match a regular expression in the syntax of RE2. It needs Kafka 4.1.
    ///
    /// ```
    /// let filter = klamm_client::admin::TransactionFilter::all().id_pattern("billing-[0-9]+");
    /// ```
    pub fn id_pattern(mut self, pattern: impl Into<String>) -> TransactionFilter {
        self.0.pattern = Some(pattern.into());
        self
    }
}

/// A transactional id in a list.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// for listed in admin.list_transactions(&klamm_client::admin::TransactionFilter::all()).await? {
///     println!("{} is {:?}", listed.transactional_id, listed.state);
/// }
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TransactionListing {
    /// The `transactional.id`.
    pub transactional_id: String,
    /// The id of its producer.
    pub producer_id: i64,
    /// The state of its last transaction.
    pub state: TransactionState,
}

/// A transactional id with its last transaction.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// println!("writes to {:?}", admin.describe_transaction("billing-3").await?.partitions);
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TransactionDescription {
    /// The state of the transaction.
    pub state: TransactionState,
    /// The id of the producer.
    pub producer_id: i64,
    /// The epoch of the producer.
    pub producer_epoch: i16,
    /// The producer's `transaction.timeout.ms`.
    pub timeout: Duration,
    /// Time at which the transaction has begun, in milliseconds since 1970.
    pub start_ms: Option<i64>,
    /// The partitions in which the transaction is open, sorted.
    pub partitions: Vec<TopicPartition>,
    /// The broker that coordinates it.
    pub coordinator: Node,
}

impl Admin {
    /// The transactional ids that match the filter and that this client may describe, sorted.
    ///
    /// # Errors
    /// One of the brokers does not respond, so that the list would be incomplete; `INVALID_REGULAR_EXPRESSION`.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// let all = admin.list_transactions(&klamm_client::admin::TransactionFilter::all()).await?;
    /// # Ok(()) }
    /// ```
    pub async fn list_transactions(&self, filter: &TransactionFilter) -> Result<Vec<TransactionListing>> {
        let failure = |fault| cannot("list transactions", fault);
        self.refresh().await.map_err(failure)?;
        // An id whose coordinator changes can be in two responses.
        let mut by_id = BTreeMap::new();
        for (node, listed) in
            transactions::list_transactions(self.cluster(), &filter.0).await.map_err(failure)?
        {
            let failure = |fault| cannot(format_args!("list the transactions of broker {}", node.id), fault);
            for listed in listed.map_err(failure)? {
                let producer_id = listed.producer_id;
                let state = TransactionState::of(&listed.transaction_state);
                let transactional_id = listed.transactional_id;
                by_id.insert(
                    transactional_id.clone(),
                    TransactionListing { transactional_id, producer_id, state },
                );
            }
        }
        Ok(by_id.into_values().collect())
    }

    /// Describes a transactional id.
    ///
    /// # Errors
    /// [`ErrorKind::NotFound`](crate::ErrorKind)
    pub async fn describe_transaction(&self, transactional_id: &str) -> Result<TransactionDescription> {
        let described = transactions::describe_transaction(self.cluster(), transactional_id).await;
        let described = described
            .map_err(|fault| cannot(format_args!("describe transactional id {transactional_id}"), fault))?;
        Ok(TransactionDescription {
            state: TransactionState::of(&described.state),
            producer_id: described.producer_id,
            producer_epoch: described.producer_epoch,
            timeout: Duration::from_millis(described.timeout_ms.try_into().unwrap_or(0)),
            start_ms: described.start_time_ms,
            partitions: Vec::from_iter(described.partitions),
            coordinator: Node::of(described.coordinator),
        })
    }

    /// Fences the producer with this transactional id, and aborts its open transaction. An unknown id is created.
    ///
    /// # Errors
    /// `INVALID_TRANSACTION_TIMEOUT` if `request.timeout.ms` exceeds the broker's `transaction.max.timeout.ms`.
    pub async fn fence_producer(&self, transactional_id: &str) -> Result<()> {
        let result = transactions::terminate_transaction(self.cluster(), transactional_id).await;
        result.map_err(|fault| cannot(format_args!("fence the producer of {transactional_id}"), fault))
    }
}
