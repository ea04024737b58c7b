//! Producers and their open transactions as partitions know them (KIP-664).

use std::collections::BTreeSet;

use klamm_client_core::TopicPartition;
use klamm_client_core::admin::transactions::{self, OpenTransaction};

use super::client::Admin;
use super::outcome::{at_partition, cannot, known, only};
use crate::error::Result;

/// An idempotent or transactional producer that has written to a partition.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// let producers = admin.describe_producers(&klamm_client::TopicPartition::new("orders", 0)).await?;
/// let oldest_open = producers.iter().filter_map(|producer| producer.transaction_start_offset).min();
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ProducerState {
    /// The partition.
    pub partition: TopicPartition,
    /// The producer id.
    pub id: i64,
    /// The epoch of the producer.
    pub epoch: i16,
    /// The sequence number of its last record in this epoch.
    pub last_sequence: Option<i32>,
    /// The timestamp of its last batch, in milliseconds since 1970.
    pub last_timestamp_ms: Option<i64>,
    /// The epoch of the coordinator that has written its last marker.
    pub coordinator_epoch: Option<i32>,
    /// The first offset of its open transaction.
    pub transaction_start_offset: Option<i64>,
}

impl Admin {
    /// The producers that the leader of a partition remembers, sorted by id.
    ///
    /// # Errors
    /// [`ErrorKind::NotFound`](crate::ErrorKind) if the partition has not appeared within `default.api.timeout.ms`.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// for producer in admin.describe_producers(&klamm_client::TopicPartition::new("orders", 0)).await? {
    ///     println!("{} has written at {:?}", producer.id, producer.last_timestamp_ms);
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn describe_producers(&self, partition: &TopicPartition) -> Result<Vec<ProducerState>> {
        let results =
            transactions::describe_producers(self.cluster(), BTreeSet::from([partition.clone()]), None).await;
        let mut producers =
            only(results).map_err(|fault| at_partition("describe the producers of", partition, fault))?;
        producers.sort_by_key(|producer| producer.producer_id);
        let state = |producer: transactions::ProducerState| ProducerState {
            partition: partition.clone(),
            id: producer.producer_id,
            // Only this response has 32 bits for an epoch.
            epoch: producer.producer_epoch as i16,
            last_sequence: known(producer.last_sequence),
            last_timestamp_ms: known(producer.last_timestamp),
            coordinator_epoch: known(producer.coordinator_epoch),
            transaction_start_offset: known(producer.current_txn_start_offset),
        };
        Ok(producers.into_iter().map(state).collect())
    }

    /// Aborts a hanging transaction in one partition, without its coordinator. If the coordinator still knows the
    /// transaction, use [`fence_producer`](Admin::fence_producer): this call would let it commit in the other partitions only.
    ///
    /// # Errors
    /// `INVALID_PRODUCER_EPOCH` or `TRANSACTION_COORDINATOR_FENCED` if the state is outdated.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// let producers = admin.describe_producers(&klamm_client::TopicPartition::new("orders", 0)).await?;
    /// if let Some(hanging) = producers.iter().find(|producer| producer.transaction_start_offset == Some(1000)) {
    ///     admin.abort_transaction(hanging).await?;
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn abort_transaction(&self, producer: &ProducerState) -> Result<()> {
        let ProducerState { partition, id, .. } = producer;
        let open = OpenTransaction {
            partition: partition.clone(),
            producer_id: *id,
            producer_epoch: producer.epoch,
            coordinator_epoch: producer.coordinator_epoch.unwrap_or(0),
        };
        transactions::abort_transaction(self.cluster(), &open).await.map_err(|fault| {
            cannot(format_args!("abort the transaction of producer {id} in {partition}"), fault).at(partition)
        })
    }
}
