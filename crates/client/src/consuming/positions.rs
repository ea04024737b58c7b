//! The positions of a consumer: seeks, pauses and commits.

use std::collections::BTreeMap;

use klamm_client_core::TopicPartition;

use super::consumer::KafkaConsumer;
use super::member::Member;
use super::offset::{CommittedOffset, Offset};
use crate::error::{Error, Result};

impl<K, V> KafkaConsumer<K, V> {
    fn member(&mut self) -> Member<'_> {
        Member(&mut self.reader.engine)
    }

    /// The partitions that the consumer reads, sorted. A subscribed consumer has none before its first polls.
    pub fn assignment(&self) -> Vec<TopicPartition> {
        self.reader.engine.owned().iter().cloned().collect()
    }

    /// The offset of the next record that the consumer returns of a partition. `None` if the partition is not assigned, and
    /// until a poll has looked the offset up.
    ///
    /// ```
    /// # async fn example(consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
    /// let record = consumer.recv().await?;
    /// assert!(consumer.position(&record.partition) > Some(record.offset));
    /// # Ok(()) }
    /// ```
    pub fn position(&self, partition: &TopicPartition) -> Option<i64> {
        self.reader.statistics_of(partition).position
    }

    /// Number of offsets between the position and the end of a partition, as of the last response: 0 when the consumer has
    /// caught up. `None` before the first response.
    ///
    /// ```
    /// # fn example(consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
    /// let has_caught_up = consumer.assignment().iter().all(|partition| consumer.lag(partition) == Some(0));
    /// # Ok(()) }
    /// ```
    pub fn lag(&self, partition: &TopicPartition) -> Option<i64> {
        self.reader.statistics_of(partition).lag
    }

    /// Continues at another position. To choose where a new partition of a group begins, seek in
    /// [`RebalanceListener::assigned`](crate::RebalanceListener::assigned).
    ///
    /// # Errors
    /// The partition is not assigned, or the offset is negative.
    ///
    /// ```
    /// # async fn example(consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
    /// let record = consumer.recv().await?;
    /// consumer.seek(&record.partition, klamm_client::Offset::At(record.offset))?;
    /// # Ok(()) }
    /// ```
    pub fn seek(&mut self, partition: &TopicPartition, to: Offset) -> Result<()> {
        self.member().seek(partition, to)
    }

    /// Continues at the committed offsets in all partitions, for example after an aborted transaction. Partitions without one
    /// return to where this consumer began to read them, or with `auto.offset.reset=earliest` to their start.
    pub fn seek_to_committed(&mut self) {
        let _runtime = self.reader.client.runtime.enter();
        self.reader.engine.seek_to_committed();
    }

    /// Returns no records of a partition until it is resumed or revoked. Keep polling meanwhile, to stay in the group.
    ///
    /// # Errors
    /// The partition is not assigned.
    ///
    /// ```
    /// # fn example(consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
    /// for partition in consumer.assignment() {
    ///     consumer.pause(&partition)?;
    /// }
    /// # Ok(()) }
    /// ```
    pub fn pause(&mut self, partition: &TopicPartition) -> Result<()> {
        self.member().pause(partition)
    }

    /// Continues to read a paused partition at its position. Does nothing for other partitions.
    ///
    /// ```
    /// # fn example(consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
    /// for partition in consumer.paused() {
    ///     consumer.resume(&partition);
    /// }
    /// # Ok(()) }
    /// ```
    pub fn resume(&mut self, partition: &TopicPartition) {
        self.member().resume(partition);
    }

    /// The paused partitions, sorted.
    pub fn paused(&self) -> Vec<TopicPartition> {
        self.reader.engine.consumer().paused().iter().cloned().collect()
    }

    /// Commits the positions after all records that the consumer has returned. If the group is in the middle of a rebalance,
    /// this waits for its end.
    ///
    /// # Errors
    /// [`ErrorKind::Rebalance`](crate::ErrorKind): the member has lost its partitions, and their next owners read the records
    /// again. It can continue to poll.
    ///
    /// # Cancel safety
    /// If the future is dropped, the offsets may be committed or not. The next commit includes them.
    ///
    /// ```
    /// # async fn example(consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
    /// for record in consumer.poll(std::time::Duration::from_secs(1)).await? {
    ///     println!("{:?}", record.value);
    /// }
    /// consumer.commit().await?;
    /// # Ok(()) }
    /// ```
    pub async fn commit(&mut self) -> Result<()> {
        self.reader.group("a commit")?;
        self.member().commit().await
    }

    /// Commits these offsets, each that of the next record to be read.
    ///
    /// # Errors
    /// As [`commit`](KafkaConsumer::commit). Offsets of partitions that are not assigned are left out, because they could
    /// replace later ones of the new owner; the others are committed.
    ///
    /// # Cancel safety
    /// If the future is dropped, the offsets may be committed or not.
    ///
    /// ```
    /// # async fn example(consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
    /// let record = consumer.recv().await?;
    /// consumer.commit_offsets([(record.partition, record.offset + 1)]).await?;
    /// # Ok(()) }
    /// ```
    pub async fn commit_offsets(
        &mut self,
        offsets: impl IntoIterator<Item = (TopicPartition, impl Into<CommittedOffset>)>,
    ) -> Result<()> {
        self.reader.group("a commit")?;
        self.member().commit_offsets(offsets).await
    }

    /// The offsets that the group has committed for the assigned partitions.
    ///
    /// # Errors
    /// There is no `group.id`, or no response within `default.api.timeout.ms`.
    ///
    /// # Cancel safety
    /// It changes nothing, so the future can be dropped at any time.
    ///
    /// ```
    /// # async fn example(consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
    /// for (partition, committed) in consumer.committed().await? {
    ///     println!("{partition}: {}", committed.offset);
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn committed(&self) -> Result<BTreeMap<TopicPartition, CommittedOffset>> {
        self.reader.group("reading committed offsets")?;
        let committed = self.reader.engine.committed_offsets().await.map_err(Error::of_request)?;
        Ok(committed
            .into_iter()
            .map(|(partition, offset)| (partition, CommittedOffset::of(offset)))
            .collect())
    }
}
