//! The functions of a transactional producer: each starts an operation, and waits until the sender has completed it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use klamm_base::TopicPartition;
use tokio::sync::Notify;

use super::transactions::{GroupOffsets, Operation, TransactionFault, Transactions};
use super::{ProduceFault, Producer};
use crate::group::{Committed, GroupMetadata};
use crate::runtime::SyncBoxFuture;

/// The transactions of a producer, shared by the application and the sender.
pub struct Transactional {
    pub id: String,
    pub timeout: Duration,
    state: Mutex<Transactions>,
    /// Signalled after each change.
    changed: Notify,
}

impl Transactional {
    pub fn new(id: String, timeout: Duration, retry_backoff: Duration) -> Transactional {
        let state = Mutex::new(Transactions::new(retry_backoff));
        Transactional { id, timeout, state, changed: Notify::new() }
    }

    pub fn state(&self) -> MutexGuard<'_, Transactions> {
        self.state.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    /// Changes the state, and wakes the application.
    pub fn change<T>(&self, change: impl FnOnce(&mut Transactions) -> T) -> T {
        let result = change(&mut self.state());
        self.changed.notify_waiters();
        result
    }

    pub fn batch_failed(&self, fault: &ProduceFault) {
        self.change(|state| state.batch_failed(fault));
    }

    /// Waits for the end of the operation that was started last.
    pub async fn result(&self) -> Result<(), TransactionFault> {
        loop {
            let changed = self.changed.notified();
            if let Some(result) = self.state().result() {
                return result;
            }
            changed.await;
        }
    }
}

/// Transactions, for a producer with a `transactional_id`.
///
/// Records that were sent and offsets that were committed between [`Producer::begin_transaction`] and
/// [`Producer::commit_transaction`] become visible together to consumers with
/// [`IsolationLevel::ReadCommitted`](crate::consumer::IsolationLevel::ReadCommitted). After
/// [`TransactionFault::Abortable`], call [`Producer::abort_transaction`] and repeat the transaction.
///
/// ```
/// use klamm_client_core::producer::{NewRecord, Producer, ProducerOptions, TransactionFault};
/// use klamm_client_core::{Cluster, ClusterOptions};
///
/// async fn transfer(cluster: Cluster) -> Result<(), Box<dyn std::error::Error>> {
///     let options = ProducerOptions {
///         transactional_id: Some("transfers-1".to_owned()),
///         ..ProducerOptions::default()
///     };
///     let mut producer = Producer::start(cluster, options);
///     producer.init_transactions().await?;
///     loop {
///         producer.begin_transaction()?;
///         for (account, amount) in [("a", "-5"), ("b", "5")] {
///             let (key, value) = (Some(account.into()), Some(amount.into()));
///             let record = NewRecord { topic: "accounts".into(), key, value, ..NewRecord::default() };
///             // The result of the record is also that of the transaction.
///             let _ = producer.send(record).await;
///         }
///         match producer.commit_transaction().await {
///             Err(TransactionFault::Abortable(_)) => producer.abort_transaction().await?,
///             result => return Ok(result?),
///         }
///     }
/// }
/// # // The test has no cluster: the producer gives up at once.
/// # let mut options = ClusterOptions::new(vec![]);
/// # options.retries = 0;
/// # let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
/// # drop(runtime.block_on(async {
/// #     tokio::time::timeout(std::time::Duration::from_millis(20), transfer(Cluster::new(options))).await
/// # }));
/// ```
impl Producer {
    /// Gets the producer id. Ends the transaction of an earlier producer with the same `transactional_id`, which can
    /// not write any more. Must be called once, before the first transaction.
    ///
    /// # Errors
    /// [`TransactionFault`]
    pub async fn init_transactions(&mut self) -> Result<(), TransactionFault> {
        self.run(Operation::Initialize).await
    }

    /// Begins a transaction. The cluster learns of it with the first record or offset.
    ///
    /// # Errors
    /// [`TransactionFault`]: the last transaction has not ended, or the producer has failed.
    pub fn begin_transaction(&mut self) -> Result<(), TransactionFault> {
        self.transactional()?.change(|state| state.start(Operation::Begin))
    }

    /// Commits offsets of a consumer group together with the transaction, each that of the next record to be read.
    /// `group` is the membership of the consumer: the coordinator refuses the offsets of a member that has lost its
    /// partitions (KIP-447).
    ///
    /// # Errors
    /// [`TransactionFault`]
    pub fn send_offsets_to_transaction(
        &mut self,
        offsets: BTreeMap<TopicPartition, Committed>,
        group: GroupMetadata,
    ) -> SyncBoxFuture<'_, Result<(), TransactionFault>> {
        Box::pin(async move {
            let transactional = self.transactional()?;
            transactional.change(|state| {
                state.start(Operation::SendOffsets)?;
                if !offsets.is_empty() {
                    state.commit_offsets(GroupOffsets { group, offsets });
                }
                Ok(())
            })?;
            self.wait(transactional, Operation::SendOffsets).await
        })
    }

    /// Waits until all records are written, and commits the transaction.
    ///
    /// # Errors
    /// [`TransactionFault`]: also when one of the records has failed.
    pub async fn commit_transaction(&mut self) -> Result<(), TransactionFault> {
        self.run(Operation::Commit).await
    }

    /// Aborts the transaction. Records that were not sent yet get [`ProduceFault::TransactionAborted`].
    ///
    /// # Errors
    /// [`TransactionFault`]
    pub async fn abort_transaction(&mut self) -> Result<(), TransactionFault> {
        self.run(Operation::Abort).await
    }

    fn transactional(&self) -> Result<&Arc<Transactional>, TransactionFault> {
        self.shared.transactional.as_ref().ok_or(TransactionFault::NotTransactional)
    }

    fn run(&self, operation: Operation) -> SyncBoxFuture<'_, Result<(), TransactionFault>> {
        Box::pin(async move {
            let transactional = self.transactional()?;
            transactional.change(|state| state.start(operation))?;
            self.wait(transactional, operation).await
        })
    }

    async fn wait(
        &self,
        transactional: &Transactional,
        operation: Operation,
    ) -> Result<(), TransactionFault> {
        // Wakes the sender, too.
        let _no_linger = self.shared.accumulator.skip_linger(&self.shared.ready);
        let result = tokio::time::timeout(self.shared.options.block_timeout, transactional.result()).await;
        let result = result.unwrap_or(Err(TransactionFault::TimedOut { operation }));
        let fault = result.as_ref().err().map(tracing::field::display);
        tracing::debug!(transactional_id = transactional.id, %operation, fault, "transaction");
        result
    }
}
