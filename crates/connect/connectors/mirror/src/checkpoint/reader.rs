//! Reads the only partition of an internal topic, each time up to its current end (Kafka: `KafkaBasedLog`).

use std::collections::BTreeMap;
use std::time::Duration;

use klamm_client_core::consumer::{OffsetSpec, StartAt, list_offsets};
use klamm_client_core::{ClientFault, Consumer, ErrorCode};
use klamm_connect_api::TopicPartition;
use tokio::time::Instant;

use crate::requests::is_error;

/// It is short, because a poll does not return early when only the markers of transactions have moved the
/// position.
const POLL_TIMEOUT: Duration = Duration::from_millis(100);

/// Gets the key and the value of a record, and returns whether they are valid.
type Apply<'a> = &'a mut dyn FnMut(&[u8], &[u8]) -> bool;

/// A consumer that begins at the first record.
pub struct Reader {
    consumer: Consumer,
    partition: TopicPartition,
}

impl Reader {
    pub fn new(mut consumer: Consumer, topic: &str) -> Reader {
        let partition = TopicPartition::new(topic, 0);
        consumer.assign([(partition.clone(), StartAt::Spec(OffsetSpec::Earliest))]);
        Reader { consumer, partition }
    }

    pub fn topic(&self) -> &str {
        &self.partition.topic
    }

    /// Applies each new record. A topic that does not exist has none.
    ///
    /// # Errors
    /// The cluster has refused a request, or has returned no records for too long.
    pub async fn read_to_end(&mut self, apply: Apply<'_>) -> Result<(), ClientFault> {
        let Some(end) = self.end().await? else { return Ok(()) };
        let mut progressed = Instant::now();
        let mut invalid: u64 = 0;
        // A position after the end does not count here: it is from a topic that has been created again since,
        // and needs a poll, which resets it.
        let mut is_read = self.position() == Some(end);
        while !is_read {
            for record in self.consumer.poll(POLL_TIMEOUT).await? {
                progressed = Instant::now();
                let Some(value) = record.value else { continue };
                let is_valid = apply(&record.key.unwrap_or_default(), &value);
                if !is_valid {
                    invalid += 1;
                }
            }
            is_read = self.position().is_some_and(|position| position >= end);
            if !is_read && progressed.elapsed() > self.consumer.cluster().options().api_timeout {
                return Err(ClientFault::TimedOut { api: None });
            }
        }
        if invalid > 0 {
            tracing::warn!(
                "{invalid} records of {} do not have MirrorMaker's format, and are ignored",
                self.topic()
            );
        }
        Ok(())
    }

    fn position(&self) -> Option<i64> {
        let (position, _) = self.consumer.progress(&self.partition)?;
        position
    }

    /// The end offset of the partition, or `None` if the topic does not exist.
    async fn end(&self) -> Result<Option<i64>, ClientFault> {
        let cluster = self.consumer.cluster();
        let may_create = false;
        if let Err(fault) = cluster.topic(self.topic(), may_create).await
            && is_error(&fault, ErrorCode::UnknownTopicOrPartition)
        {
            tracing::warn!("the topic {} does not exist yet", self.topic());
            return Ok(None);
        }
        let wanted = BTreeMap::from([(self.partition.clone(), OffsetSpec::Latest)]);
        let mut found = list_offsets(cluster, &wanted, self.consumer.options().isolation_level).await;
        let Some(result) = found.remove(&self.partition) else { return Ok(None) };
        Ok(Some(result?.offset))
    }
}
