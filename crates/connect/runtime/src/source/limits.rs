//! Knows up to which size a topic is sure to accept a record.
//!
//! | The topic's `max.message.bytes` | A record is safe up to |
//! |---|---|
//! | has been read | a little below it |
//! | cannot be read | the size of the largest record that the topic has accepted |
//! | does not exist yet | nothing, so that the first record creates the topic before the limit is read again |

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use klamm_base::ErrorCode;
use klamm_client_core::admin::configs::{Resource, ResourceType, describe_configs};
use klamm_client_core::{ClientFault, Cluster, ProducerOptions};
use tokio::time::{Instant, timeout};

use super::encoded::EncodedRecord;

/// No larger record counts as safe. It is half of a topic's default limit. Such a record nearly fills a request,
/// so waiting for it costs little.
const SAFE_BYTES_MAX: usize = 512 * 1024;
/// What a topic with an unknown limit is assumed to accept, so that small records never wait.
const ASSUMED_BYTES: usize = 1024;
/// Maximum size of what a codec adds to a batch, besides its share of the records.
const CODEC_BYTES: usize = 64;
/// A limit of this age is read again before it is used.
const AGE_MAX: Duration = Duration::from_secs(60);
/// Maximum time for which records wait for a limit.
const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum number of topics in a request. The response has all their settings.
const TOPICS_PER_REQUEST: usize = 500;

/// The limits of the topics of one producer.
pub struct Limits {
    cluster: Cluster,
    /// No record above it is safe, whatever its topic is.
    ceiling: usize,
    topics: BTreeMap<Arc<str>, Limit>,
    /// When a request has last failed as a whole. None follows for a while, since each may take its whole timeout.
    failed: Option<Instant>,
}

/// What is known about one topic.
#[derive(Default)]
struct Limit {
    /// `max.message.bytes`, if it has ever been read.
    configured: Option<usize>,
    /// The size of the largest record that was sent alone and accepted.
    accepted: usize,
    /// `None` if the limit has to be read before the next record.
    asked: Option<Instant>,
    was_missing: bool,
    /// The producer may not read the limit. It does not ask again, because brokers log each denial.
    is_denied: bool,
}

impl Limits {
    /// `cluster` and `options` are those of the producer, which also refuses records itself.
    pub fn new(cluster: Cluster, options: &ProducerOptions) -> Limits {
        let ceiling = SAFE_BYTES_MAX.min(options.request_size_max).min(options.buffer_memory);
        Limits { cluster, ceiling, topics: BTreeMap::new(), failed: None }
    }

    /// The greatest `RecordRef::size` that the topic is sure to accept. Asks the cluster if necessary, and then
    /// also for the other topics of `batch`.
    pub async fn safe_bytes(&mut self, topic: &Arc<str>, batch: &[EncodedRecord], now: Instant) -> usize {
        if let Some(limit) = self.topics.get(topic)
            && !limit.is_due(now, AGE_MAX)
        {
            return limit.safe_bytes().min(self.ceiling);
        }
        Box::pin(self.read(topic, batch, now)).await;
        self.topics.get(topic).map_or(0, Limit::safe_bytes).min(self.ceiling)
    }

    /// Notes that the topic has accepted a record of this size from the producer.
    pub fn note_accepted(&mut self, topic: &str, size: usize) {
        if let Some(limit) = self.topics.get_mut(topic) {
            limit.accepted = limit.accepted.max(size);
        }
    }

    /// Reads the limit of a topic, and those of others that would soon need a request of their own.
    async fn read(&mut self, topic: &Arc<str>, batch: &[EncodedRecord], now: Instant) {
        self.topics.entry(topic.clone()).or_default().asked = Some(now);
        if self.failed.is_some_and(|failed| now.duration_since(failed) < AGE_MAX) {
            return;
        }
        for run in batch.chunk_by(|a, b| a.topic == b.topic) {
            self.topics.entry(run[0].topic.clone()).or_default();
        }
        let resource = |name: &str| Resource { kind: ResourceType::Topic, name: name.to_owned() };
        let mut resources = vec![resource(topic)];
        let others = self.topics.iter().filter(|(_, limit)| limit.is_due(now, AGE_MAX / 2));
        resources.extend(others.take(TOPICS_PER_REQUEST - 1).map(|(name, _)| resource(name)));
        let Ok(Ok(described)) = timeout(READ_TIMEOUT, describe_configs(&self.cluster, &resources)).await
        else {
            self.failed = Some(now);
            return;
        };
        for (resource, configs) in described {
            let answer = configs.map(|configs| {
                let config = configs.into_iter().find(|config| config.name == "max.message.bytes")?;
                config.value?.trim().parse().ok()
            });
            if let Some(limit) = self.topics.get_mut(resource.name.as_str()) {
                limit.apply(answer, now);
            }
        }
    }
}

impl Limit {
    fn is_due(&self, now: Instant, age: Duration) -> bool {
        !self.is_denied && self.asked.is_none_or(|asked| now.duration_since(asked) >= age)
    }

    /// Without an answer, the earlier limit stays.
    fn apply(&mut self, answer: Result<Option<usize>, ClientFault>, now: Instant) {
        let is_before_first_record = self.asked.is_none() && !self.was_missing;
        self.asked = Some(now);
        match answer.map_err(|fault| fault.error_code()) {
            Ok(configured) => self.configured = configured,
            Err(Some(ErrorCode::TopicAuthorizationFailed)) => self.is_denied = true,
            // The task may create the topic before its turn in the batch, so this answer does not count.
            Err(Some(ErrorCode::UnknownTopicOrPartition)) if is_before_first_record => self.asked = None,
            // Only once, so that a broker that never describes the topic does not slow down every record.
            Err(Some(ErrorCode::UnknownTopicOrPartition)) if !self.was_missing => {
                self.was_missing = true;
                self.asked = None;
            }
            Err(_) => {}
        }
    }

    fn safe_bytes(&self) -> usize {
        match self.configured {
            // The limit applies after compression, with which a record can grow: by at most a sixth, with Snappy.
            Some(configured) => configured.saturating_sub(CODEC_BYTES) / 7 * 6,
            None if self.asked.is_none() => 0,
            None => self.accepted.max(ASSUMED_BYTES),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(error: ErrorCode) -> Result<Option<usize>, ClientFault> {
        Err(ClientFault::refused(error))
    }

    #[test]
    fn a_limit_is_read_again_and_outlasts_a_failure() {
        let now = Instant::now();
        let mut limit = Limit { accepted: 9000, ..Limit::default() };
        limit.apply(Ok(Some(764)), now);
        assert_eq!(limit.safe_bytes(), 600);
        assert_eq!([now, now + AGE_MAX].map(|time| limit.is_due(time, AGE_MAX)), [false, true]);
        limit.apply(refused(ErrorCode::UnknownServerError), now);
        assert_eq!(limit.safe_bytes(), 600);
    }

    #[test]
    fn without_the_right_to_read_the_limit_only_accepted_sizes_are_safe() {
        let now = Instant::now();
        let mut limit = Limit::default();
        limit.apply(refused(ErrorCode::TopicAuthorizationFailed), now);
        assert_eq!(limit.safe_bytes(), ASSUMED_BYTES);
        limit.accepted = 9000;
        assert_eq!(limit.safe_bytes(), 9000);
        assert!(!limit.is_due(now + AGE_MAX, AGE_MAX));
    }

    #[test]
    fn only_the_first_record_of_a_missing_topic_is_sent_alone() {
        let now = Instant::now();
        let mut limit = Limit::default();
        // The request for an earlier topic of the batch includes this one.
        limit.apply(refused(ErrorCode::UnknownTopicOrPartition), now);
        assert!(limit.is_due(now, AGE_MAX));
        for (safe_bytes, is_due) in [(0, true), (ASSUMED_BYTES, false)] {
            limit.asked = Some(now);
            limit.apply(refused(ErrorCode::UnknownTopicOrPartition), now);
            assert_eq!((limit.safe_bytes(), limit.is_due(now, AGE_MAX)), (safe_bytes, is_due));
        }
    }
}
