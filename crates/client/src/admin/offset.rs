//! Looks up offsets of partitions, and deletes their oldest records.

use std::collections::BTreeMap;

use klamm_client_core::TopicPartition;
use klamm_client_core::admin::records::{self, ByPartition, FoundOffset, IsolationLevel, OffsetSpec as Spec};

use super::client::Admin;
use super::outcome::{PartitionResults, at_partition, by_partition, known, only};
use crate::consuming::Offset;
use crate::error::{Error, ErrorKind, Result};

const LOOK_UP: &str = "look up an offset of";

/// Which offset of a partition is looked up.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// let partition = klamm_client::TopicPartition::new("orders", 0);
/// let first = admin.list_offset(&partition, klamm_client::admin::OffsetSpec::Earliest).await?;
/// # Ok(()) }
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum OffsetSpec {
    /// The offset of the oldest record.
    Earliest,
    /// The end: the high watermark.
    Latest,
    /// The end for consumers with `read_committed`: the start of the oldest open transaction, if there is one.
    LastStable,
    /// The offset of the first record at or after this time, in milliseconds since 1970; the end if there is none.
    Timestamp(i64),
    /// The offset of the record with the largest timestamp; the end if the partition is empty.
    MaxTimestamp,
}

/// An offset that was looked up.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// let partition = klamm_client::TopicPartition::new("orders", 0);
/// let newest = admin.list_offset(&partition, klamm_client::admin::OffsetSpec::MaxTimestamp).await?;
/// println!("offset {} at {:?}", newest.offset, newest.timestamp_ms);
/// # Ok(()) }
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ListedOffset {
    /// The offset.
    pub offset: i64,
    /// The timestamp of the record, if a search by timestamp has found one.
    pub timestamp_ms: Option<i64>,
}

impl Admin {
    /// Looks up an offset of a partition.
    ///
    /// # Errors
    /// [`ErrorKind::NotFound`] if the partition has not appeared within `default.api.timeout.ms`.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// let partition = klamm_client::TopicPartition::new("orders", 0);
    /// let end = admin.list_offset(&partition, klamm_client::admin::OffsetSpec::Latest).await?.offset;
    /// # Ok(()) }
    /// ```
    pub async fn list_offset(&self, partition: &TopicPartition, spec: OffsetSpec) -> Result<ListedOffset> {
        let found = self.look_up(vec![partition.clone()], spec).await;
        only(found).map_err(|fault| at_partition(LOOK_UP, partition, fault))
    }

    /// Looks up an offset of each partition. The leaders are asked concurrently.
    ///
    /// # Errors
    /// Each partition has its own, as for [`list_offset`](Admin::list_offset).
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// let partitions = admin.describe_topic("orders").await?.partitions.into_iter().map(|it| it.partition);
    /// let ends = admin.list_offsets(partitions, klamm_client::admin::OffsetSpec::Latest).await.all()?;
    /// # Ok(()) }
    /// ```
    pub async fn list_offsets(
        &self,
        partitions: impl IntoIterator<Item = TopicPartition>,
        spec: OffsetSpec,
    ) -> PartitionResults<ListedOffset> {
        let partitions = partitions.into_iter().collect();
        by_partition(LOOK_UP, self.look_up(partitions, spec).await)
    }

    /// Deletes the records before a position, and returns the offset at which the partition begins then.
    ///
    /// # Errors
    /// [`ErrorKind::OffsetOutOfRange`] for an offset after the end; `POLICY_VIOLATION` for a topic that is only compacted;
    /// those of [`list_offset`](Admin::list_offset).
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// use klamm_client::{Offset, TopicPartition};
    ///
    /// admin.delete_records(&TopicPartition::new("orders", 0), Offset::At(1000)).await?;
    /// # Ok(()) }
    /// ```
    pub async fn delete_records(&self, partition: &TopicPartition, before: Offset) -> Result<i64> {
        const HIGH_WATERMARK: i64 = -1;
        let offset = match before {
            Offset::At(offset @ ..0) => {
                let message =
                    format!("cannot delete records of {partition}: the offset {offset} is negative");
                return Err(Error::new(ErrorKind::Usage, message).at(partition));
            }
            Offset::At(offset) => offset,
            Offset::Beginning => 0,
            Offset::End => HIGH_WATERMARK,
            Offset::Timestamp(ms) => self.list_offset(partition, OffsetSpec::Timestamp(ms)).await?.offset,
        };
        let results =
            records::delete_records(self.cluster(), &BTreeMap::from([(partition.clone(), offset)])).await;
        only(results).map_err(|fault| at_partition("delete records of", partition, fault))
    }

    async fn look_up(&self, partitions: Vec<TopicPartition>, spec: OffsetSpec) -> ByPartition<ListedOffset> {
        use IsolationLevel::{ReadCommitted, ReadUncommitted};
        let search = match spec {
            OffsetSpec::Earliest => {
                return self.ask_offsets(partitions, Spec::Earliest, ReadUncommitted).await;
            }
            OffsetSpec::Latest => return self.ask_offsets(partitions, Spec::Latest, ReadUncommitted).await,
            OffsetSpec::LastStable => return self.ask_offsets(partitions, Spec::Latest, ReadCommitted).await,
            // Negative timestamps have other meanings in the request.
            OffsetSpec::Timestamp(timestamp_ms) => Spec::Timestamp(timestamp_ms.max(0)),
            OffsetSpec::MaxTimestamp => Spec::MaxTimestamp,
        };
        // The ends come first: a later end could be after a matching record that was written in between.
        let mut results = self.ask_offsets(partitions, Spec::Latest, ReadUncommitted).await;
        let existing =
            results.iter().filter(|(_, end)| end.is_ok()).map(|(partition, _)| partition.clone()).collect();
        let mut found = self.ask_offsets(existing, search, ReadUncommitted).await;
        found.retain(|_, result| !result.as_ref().is_ok_and(|listed| listed.offset < 0));
        results.append(&mut found);
        results
    }

    async fn ask_offsets(
        &self,
        partitions: Vec<TopicPartition>,
        spec: Spec,
        isolation: IsolationLevel,
    ) -> ByPartition<ListedOffset> {
        if partitions.is_empty() {
            return BTreeMap::new();
        }
        let wanted = partitions.into_iter().map(|partition| (partition, spec)).collect();
        let results = records::list_offsets(self.cluster(), &wanted, isolation).await;
        let listed = |found: FoundOffset| ListedOffset {
            offset: found.offset,
            timestamp_ms: known(found.timestamp_ms),
        };
        results.into_iter().map(|(partition, result)| (partition, result.map(listed))).collect()
    }
}
