//! Sends the records of a thread's tasks, in one transaction if there are any (Kafka: `RecordCollectorImpl`,
//! `StreamsProducer`).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use klamm_base::{ErrorCode, SortedMap, TopicPartition};
use klamm_client_core::group::{Committed, GroupMetadata};
use klamm_client_core::producer::{Delivery, RecordRef};
use klamm_client_core::{Cluster, HeaderRef, Producer, ProducerOptions};
use klamm_streams_task::outbox::Destination;
use klamm_streams_task::plan::{TopicId, TopicKind};
use klamm_streams_task::{Application, Outbox};

use super::interruption::{Interruption, Outcome};
use super::runs::{Run, runs, wave};

/// Maximum time for which brokers may deny that a topic exists. They learn of a new one a little after its creation.
const MISSING_TOPIC_WAIT: Duration = Duration::from_secs(3);

/// The offset after the last acknowledged record in partitions of changelogs.
pub type ChangelogEnds = SortedMap<(TopicId, i32), i64>;

pub struct Output {
    application: Arc<Application>,
    cluster: Cluster,
    producer: Producer,
    is_transactional: bool,
    /// When the open transaction has begun.
    began: Option<Instant>,
    last_changes: SortedMap<(TopicId, i32), Delivery>,
    /// Without transactions: the changes of stores since the last flush.
    held: Outbox,
    transaction_timeout: Duration,
}

impl Output {
    pub fn new(application: Arc<Application>, cluster: Cluster, options: ProducerOptions) -> Output {
        Output {
            application,
            is_transactional: options.transactional_id.is_some(),
            transaction_timeout: options.transaction_timeout,
            held: Outbox::default(),
            producer: Producer::start(cluster.clone(), options),
            cluster,
            began: None,
            last_changes: SortedMap::new(),
        }
    }

    /// Ends the transaction of an earlier producer with the same id. Committed offsets must be read after this.
    pub async fn initialize(&mut self) -> Outcome {
        if !self.is_transactional {
            return Ok(());
        }
        let initialized = self.producer.init_transactions().await;
        initialized.map_err(|fault| Interruption::of_transaction("cannot initialize transactions", &fault))
    }

    pub fn is_transactional(&self) -> bool {
        self.is_transactional
    }

    pub fn transaction_age(&self) -> Option<Duration> {
        self.began.map(|began| began.elapsed())
    }

    fn begin(&mut self) -> Outcome {
        if self.is_transactional && self.began.is_none() {
            let begun = self.producer.begin_transaction();
            begun.map_err(|fault| Interruption::of_transaction("cannot begin a transaction", &fault))?;
            self.began = Some(Instant::now());
        }
        Ok(())
    }

    /// Maximum time for `send` and `flush` in a transaction, which has timed out by then. Its records have no limit.
    pub fn patience(&self) -> Option<Duration> {
        self.is_transactional.then(|| self.transaction_timeout.max(2 * MISSING_TOPIC_WAIT))
    }

    /// Size of the changes that wait for the next flush.
    pub fn held_bytes(&self) -> usize {
        self.held.size()
    }

    /// Empties the outbox. Without transactions, changes of stores wait for the flush: otherwise a crash could lose a
    /// result that is unacknowledged or in a cache, while a store says that it was emitted.
    pub async fn send(&mut self, outbox: &mut Outbox) -> Outcome {
        if outbox.is_empty() {
            return Ok(());
        }
        self.begin()?;
        for run in runs(&self.application, outbox) {
            if run.changelog.is_some() && !self.is_transactional {
                run.records.into_iter().for_each(|record| self.held.push(record));
            } else {
                self.send_run(&run).await?;
            }
        }
        outbox.clear();
        self.check()
    }

    /// The results must be acknowledged before.
    async fn send_held(&mut self) -> Outcome {
        let held = std::mem::take(&mut self.held);
        let mut waves: SortedMap<usize, Vec<Run<'_>>> = SortedMap::new();
        for run in runs(&self.application, &held) {
            let number = run.changelog.map_or(0, |(topic, _)| wave(&self.application, topic));
            waves.entry(number).or_default().push(run);
        }
        for runs in waves.into_values() {
            for run in runs {
                self.send_run(&run).await?;
            }
            self.producer.flush().await;
            self.check()?;
        }
        Ok(())
    }

    async fn send_run(&mut self, run: &Run<'_>) -> Outcome {
        let name = run.destination.name(&self.application);
        let partitions = self.partitions(run.destination).await?;
        let headers = run.records.iter().flat_map(|record| record.headers.as_slice());
        let headers: Vec<HeaderRef<'_>> =
            headers.map(|(key, value)| HeaderRef { key, value: value.as_deref() }).collect();
        let mut later = &headers[..];
        let records = run.records.iter().map(|record| RecordRef {
            partition: record.placement.among(partitions),
            key: record.key,
            value: record.value,
            shared_value: None,
            headers: later.split_off(..record.headers.as_slice().len()).unwrap_or_default(),
            timestamp_ms: Some(record.timestamp_ms),
        });
        let records: Vec<RecordRef<'_>> = records.collect();
        let last = self.producer.send_bulk(name, &records).await;
        let last =
            last.map_err(|fault| Interruption::of_record(format_args!("cannot write to {name}"), &fault))?;
        self.last_changes.extend(run.changelog.zip(last));
        Ok(())
    }

    async fn partitions(&self, destination: &Destination) -> Outcome<i32> {
        let name = destination.name(&self.application);
        let started = Instant::now();
        let mut found = self.cluster.known_topic(name);
        loop {
            if let Some(topic) = found.take().filter(|topic| !topic.partitions.is_empty()) {
                return Ok(topic.partitions.len() as i32);
            }
            let is_late = started.elapsed() >= MISSING_TOPIC_WAIT;
            let may_create = matches!(destination, Destination::Named(_))
                && self.application.options.dead_letter_topic.as_ref() != Some(name);
            match self.cluster.topic(name, may_create).await {
                Ok(topic) if !topic.partitions.is_empty() => found = Some(topic),
                Ok(_) if is_late => {
                    return Err(Interruption::Retry(format!("topic {name} has no partitions")));
                }
                Err(fault) if is_late && fault.error_code() == Some(ErrorCode::UnknownTopicOrPartition) => {
                    return Err(self.missing(destination));
                }
                Err(fault) if is_late || !fault.is_retriable() => {
                    return Err(Interruption::of_request(format_args!("cannot write to {name}"), &fault));
                }
                _ => {
                    self.cluster.forget_topic(name);
                    tokio::time::sleep(Duration::from_millis(100)).await;
                }
            }
        }
    }

    fn is_external(&self, destination: &Destination) -> bool {
        match destination {
            Destination::Planned(topic) => self.application.plan.topics[topic.0].kind == TopicKind::External,
            Destination::Named(_) => true,
        }
    }

    fn missing(&self, destination: &Destination) -> Interruption {
        let name = destination.name(&self.application);
        let role = match destination {
            _ if !self.is_external(destination) => {
                return Interruption::Retry(format!("the internal topic {name} does not exist"));
            }
            Destination::Planned(_) => "an output of the topology",
            _ if self.application.options.dead_letter_topic.as_ref() == Some(name) => {
                "errors.dead.letter.queue.topic.name"
            }
            Destination::Named(_) => "which the topology has chosen for a record",
        };
        Interruption::stop(format!("topic {name} ({role}) does not exist; create it"))
    }

    /// Fails if a record has failed.
    pub fn check(&self) -> Outcome {
        match self.producer.take_failure() {
            Some((to, fault)) => Err(Interruption::of_record(format_args!("cannot write to {to}"), &fault)),
            None => Ok(()),
        }
    }

    /// Succeeds when all records are acknowledged.
    pub async fn flush(&mut self) -> Outcome<ChangelogEnds> {
        self.producer.flush().await;
        self.check()?;
        self.send_held().await?;
        let mut ends = ChangelogEnds::new();
        for (changelog, delivery) in std::mem::take(&mut self.last_changes) {
            let delivered =
                delivery.await.map_err(|fault| Interruption::of_record("cannot write", &fault))?;
            ends.insert(changelog, delivered.offset + 1);
        }
        Ok(ends)
    }

    /// Commits the transaction with these offsets. The group refuses them if the member has lost its tasks.
    pub async fn commit(
        &mut self,
        offsets: BTreeMap<TopicPartition, Committed>,
        member: GroupMetadata,
    ) -> Outcome {
        self.begin()?;
        let sent = self.producer.send_offsets_to_transaction(offsets, member).await;
        sent.map_err(|fault| Interruption::of_transaction("cannot commit offsets", &fault))?;
        let committed = self.producer.commit_transaction().await;
        committed.map_err(|fault| Interruption::of_transaction("cannot commit the transaction", &fault))?;
        self.began = None;
        Ok(())
    }

    /// Aborts the open transaction, or lets the records that are on their way arrive before the changelogs are read.
    /// Without `time`, nothing more is sent.
    pub async fn abandon(self, time: Duration) {
        if !time.is_zero() {
            self.producer.close(time).await;
        }
    }
}
