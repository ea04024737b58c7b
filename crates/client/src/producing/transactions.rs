//! The transactions of a producer.

use klamm_client_core::TopicPartition;

use super::producer::KafkaProducer;
use crate::consuming::{CommittedOffset, KafkaConsumer};
use crate::error::{Error, Result};

/// Transactions need the setting `transactional.id`, which must be the same after a restart and differ between instances.
/// Consumers with `isolation.level=read_committed` see all records of a transaction or none. The
/// [guide](crate::guide#transactions) has a complete program.
///
/// These calls wait for at most `max.block.ms`. After that timeout, and after their future was dropped, the operation
/// continues: call the same function again for its result. Other calls fail until then.
impl<K: ?Sized, V: ?Sized> KafkaProducer<K, V> {
    /// Ends the transaction of an earlier producer with the same `transactional.id`, which cannot write any more. Call it
    /// once, before the first transaction.
    ///
    /// # Errors
    /// The producer has no `transactional.id`, or the cluster refuses it.
    ///
    /// # Cancel safety
    /// If the future is dropped, call the function again.
    pub async fn init_transactions(&mut self) -> Result<()> {
        let result = self.engine.producer_mut().init_transactions().await;
        result.map_err(|fault| Error::of_transaction(fault).before_transaction())
    }

    /// Begins a transaction, to which all records belong until it is committed or aborted.
    ///
    /// # Errors
    /// The last transaction has not ended, or the producer has failed.
    pub fn begin_transaction(&mut self) -> Result<()> {
        self.engine.producer_mut().begin_transaction().map_err(Error::of_transaction)
    }

    /// Adds the positions of a consumer to the transaction: the records that it has returned count as processed if and only if
    /// the transaction commits. The consumer must have `enable.auto.commit=false`.
    ///
    /// # Errors
    /// The consumer has lost its partitions, or a record has failed: see [`Error::requires_abort`].
    ///
    /// # Cancel safety
    /// If the future is dropped, the offsets may belong to the transaction or not. The function can be called again.
    ///
    /// ```
    /// # async fn example(producer: &mut klamm_client::KafkaProducer<str, str>,
    /// #     consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
    /// producer.send_offsets_to_transaction(consumer).await?;
    /// producer.commit_transaction().await?;
    /// # Ok(()) }
    /// ```
    pub async fn send_offsets_to_transaction<A, B>(&mut self, consumer: &KafkaConsumer<A, B>) -> Result<()> {
        let (offsets, group) = consumer.reader.transaction_offsets()?;
        self.engine
            .producer_mut()
            .send_offsets_to_transaction(offsets, group)
            .await
            .map_err(Error::of_transaction)
    }

    /// As [`send_offsets_to_transaction`](KafkaProducer::send_offsets_to_transaction), with these offsets in place of the
    /// consumer's positions. It is for programs that have not processed all records which the consumer has returned.
    ///
    /// # Errors
    /// The consumer has lost its partitions, or a record has failed: see [`Error::requires_abort`].
    ///
    /// # Cancel safety
    /// If the future is dropped, the offsets may belong to the transaction or not. The function can be called again.
    ///
    /// ```
    /// # async fn example(producer: &mut klamm_client::KafkaProducer<str, str>,
    /// #     consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
    /// let record = consumer.recv().await?;
    /// let next = klamm_client::CommittedOffset::new(record.offset + 1, "batch 17");
    /// producer.send_chosen_offsets_to_transaction(consumer, [(record.partition, next)]).await?;
    /// # Ok(()) }
    /// ```
    pub async fn send_chosen_offsets_to_transaction<A, B>(
        &mut self,
        consumer: &KafkaConsumer<A, B>,
        offsets: impl IntoIterator<Item = (TopicPartition, impl Into<CommittedOffset>)>,
    ) -> Result<()> {
        let (_, group) = consumer.reader.transaction_offsets()?;
        let offsets =
            offsets.into_iter().map(|(partition, offset)| (partition, offset.into().into_engine())).collect();
        self.engine
            .producer_mut()
            .send_offsets_to_transaction(offsets, group)
            .await
            .map_err(Error::of_transaction)
    }

    /// Waits until all records of the transaction are stored, and commits it.
    ///
    /// # Errors
    /// A record has failed, or the transaction has timed out: see [`Error::requires_abort`] and [`Error::is_fatal`].
    ///
    /// # Cancel safety
    /// If the future is dropped, call the function again.
    ///
    /// ```
    /// # async fn example(producer: &mut klamm_client::KafkaProducer<str, str>) -> klamm_client::Result<()> {
    /// producer.begin_transaction()?;
    /// producer.enqueue(klamm_client::ProducerRecord::new("accounts").key("a").value("-5")).await?;
    /// producer.enqueue(klamm_client::ProducerRecord::new("accounts").key("b").value("+5")).await?;
    /// producer.commit_transaction().await?;
    /// # Ok(()) }
    /// ```
    pub async fn commit_transaction(&mut self) -> Result<()> {
        self.engine.producer_mut().commit_transaction().await.map_err(Error::of_transaction)
    }

    /// Aborts the transaction. Its records that were not sent yet fail with [`ErrorKind::Aborted`](crate::ErrorKind).
    ///
    /// # Errors
    /// No transaction is open, or the producer has failed.
    ///
    /// # Cancel safety
    /// If the future is dropped, call the function again.
    ///
    /// ```
    /// # async fn example(producer: &mut klamm_client::KafkaProducer<str, str>,
    /// #     consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
    /// producer.abort_transaction().await?;
    /// consumer.seek_to_committed();
    /// # Ok(()) }
    /// ```
    pub async fn abort_transaction(&mut self) -> Result<()> {
        let producer = self.engine.producer_mut();
        producer.abort_transaction().await.map_err(Error::of_transaction)?;
        // The failures of its records do not concern a later flush.
        producer.take_failure();
        Ok(())
    }
}
