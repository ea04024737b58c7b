//! Seeks, pauses and commits, for a consumer and for its listener.

use std::collections::BTreeMap;
use std::fmt;

use klamm_client_core::TopicPartition;
use klamm_client_core::group::{Committed, GroupConsumer};

use super::offset::{CommittedOffset, Offset};
use crate::error::{Error, ErrorKind, Result};

/// The consumer inside a [`RebalanceListener`](crate::RebalanceListener). Its functions are those of
/// [`KafkaConsumer`](crate::KafkaConsumer).
///
/// ```
/// # async fn example(member: &mut klamm_client::Member<'_>) -> klamm_client::Result<()> {
/// member.commit().await?;
/// # Ok(()) }
/// ```
pub struct Member<'a>(pub(super) &'a mut GroupConsumer);

impl Member<'_> {
    /// The partitions of the consumer, including those that are being revoked.
    pub fn assignment(&self) -> Vec<TopicPartition> {
        self.0.owned().iter().cloned().collect()
    }

    /// See [`KafkaConsumer::position`](crate::KafkaConsumer::position).
    ///
    /// ```
    /// # fn example(member: &mut klamm_client::Member<'_>) -> klamm_client::Result<()> {
    /// let positions: Vec<Option<i64>> = member.assignment().iter().map(|it| member.position(it)).collect();
    /// # Ok(()) }
    /// ```
    pub fn position(&self, partition: &TopicPartition) -> Option<i64> {
        self.0.consumer().progress(partition)?.0
    }

    /// See [`KafkaConsumer::seek`](crate::KafkaConsumer::seek). In
    /// [`assigned`](crate::RebalanceListener::assigned), it replaces the committed offset.
    ///
    /// # Errors
    /// The partition is not assigned, or the offset is negative.
    ///
    /// ```
    /// # fn example(member: &mut klamm_client::Member<'_>) -> klamm_client::Result<()> {
    /// member.seek(&klamm_client::TopicPartition::new("orders", 0), klamm_client::Offset::At(17))?;
    /// # Ok(()) }
    /// ```
    pub fn seek(&mut self, partition: &TopicPartition, to: Offset) -> Result<()> {
        self.check_is_assigned("seek in", partition)?;
        let negative = || {
            Error::new(ErrorKind::Usage, format_args!("cannot seek a negative offset in {partition}"))
                .at(partition)
        };
        self.0.seek(partition, to.start().ok_or_else(negative)?);
        Ok(())
    }

    /// See [`KafkaConsumer::pause`](crate::KafkaConsumer::pause).
    ///
    /// # Errors
    /// The partition is not assigned.
    pub fn pause(&mut self, partition: &TopicPartition) -> Result<()> {
        self.check_is_assigned("pause", partition).map(|()| self.0.set_paused(partition, true))
    }

    /// See [`KafkaConsumer::resume`](crate::KafkaConsumer::resume).
    pub fn resume(&mut self, partition: &TopicPartition) {
        self.0.set_paused(partition, false);
    }

    fn check_is_assigned(&self, verb: &str, partition: &TopicPartition) -> Result<()> {
        if self.0.owned().contains(partition) {
            return Ok(());
        }
        Err(Error::new(
            ErrorKind::Usage,
            format_args!("cannot {verb} {partition}: it is not assigned to this consumer"),
        )
        .at(partition))
    }

    /// See [`KafkaConsumer::commit`](crate::KafkaConsumer::commit).
    ///
    /// # Errors
    /// The partitions are lost.
    ///
    /// # Cancel safety
    /// If the future is dropped, the offsets may be committed or not.
    pub async fn commit(&mut self) -> Result<()> {
        self.commit_all(self.0.uncommitted()).await
    }

    /// See [`KafkaConsumer::commit_offsets`](crate::KafkaConsumer::commit_offsets).
    ///
    /// # Errors
    /// A partition is lost or not assigned.
    ///
    /// # Cancel safety
    /// If the future is dropped, the offsets may be committed or not.
    ///
    /// ```
    /// # async fn example(member: &mut klamm_client::Member<'_>) -> klamm_client::Result<()> {
    /// member.commit_offsets([(klamm_client::TopicPartition::new("orders", 0), 17)]).await?;
    /// # Ok(()) }
    /// ```
    pub async fn commit_offsets(
        &mut self,
        offsets: impl IntoIterator<Item = (TopicPartition, impl Into<CommittedOffset>)>,
    ) -> Result<()> {
        let offsets =
            offsets.into_iter().map(|(partition, offset)| (partition, offset.into().into_engine())).collect();
        self.commit_all(offsets).await
    }

    async fn commit_all(&mut self, offsets: BTreeMap<TopicPartition, Committed>) -> Result<()> {
        self.0
            .commit_between_rounds(offsets)
            .await
            .map_err(|fault| Error::of_request(fault).context("cannot commit"))
    }
}

impl fmt::Debug for Member<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Member").field("assignment", self.0.owned()).finish_non_exhaustive()
    }
}
