//! Writes jobs and the progress in transactions.

use std::time::Duration;

use klamm_client_core::producer::{ProduceFault, RecordRef, TransactionFault};
use klamm_client_core::{Cluster, ErrorCode, Producer, ProducerOptions};
use klamm_operations::{Fault, FaultKind, Result};

use super::job::Job;
use super::note::{Note, Visibility};
use super::sizes::Sizes;
use super::store::{self, Progress};
use super::target::Target;

/// Maximum size of a job before compression; that of a batch that can be read.
const JOB_BYTES_MAX: usize = 256 << 20;
const TIMEOUT: Duration = Duration::from_secs(30);
/// The errors with which a topic refuses a record because of its content.
const REFUSALS: [ErrorCode; 5] = [
    ErrorCode::MessageTooLarge,
    ErrorCode::RecordListTooLarge,
    ErrorCode::InvalidRecord,
    ErrorCode::CorruptMessage,
    ErrorCode::InvalidTimestamp,
];

pub struct Sender<'a> {
    cluster: &'a Cluster,
    target: &'a Target,
    producer: Producer,
    pub progress: Progress,
    pub warnings: Vec<String>,
}

impl<'a> Sender<'a> {
    /// Stops an earlier redrive of the group, and finds out what it has sent.
    ///
    /// # Errors
    /// The cluster refuses the transactional id, or the progress cannot be read.
    pub async fn take_over(cluster: &'a Cluster, target: &'a Target, sizes: &Sizes) -> Result<Sender<'a>> {
        let options = ProducerOptions {
            transactional_id: Some(target.transactional_id()),
            compression: sizes.compression(),
            batch_size: sizes.batch_bytes(),
            buffer_memory: JOB_BYTES_MAX,
            request_size_max: JOB_BYTES_MAX,
            delivery_timeout: TIMEOUT,
            block_timeout: TIMEOUT,
            create_topics: false,
            ..ProducerOptions::default()
        };
        // The producer takes leaders and partitions from the cache, which may have earlier topics with these names.
        cluster.forget_topic(&target.progress_topic());
        target.queue.group.topics.iter().for_each(|topic| cluster.forget_topic(&topic.name));
        let mut producer = Producer::start(cluster.clone(), options);
        producer.init_transactions().await.map_err(|fault| explain(fault, target))?;
        let progress = store::load(cluster, target).await?;
        let mut sender = Sender { cluster, target, producer, progress, warnings: Vec::new() };
        sender.settle().await?;
        Ok(sender)
    }

    /// Sends jobs, and adds their letters to the progress. Returns the jobs that their topics refuse.
    ///
    /// # Errors
    /// A transaction has failed. The next redrive finds out which of the jobs were written.
    pub async fn send(&mut self, jobs: Vec<Job>) -> Result<Vec<(Job, Fault)>> {
        let mut refused = Vec::new();
        let mut steps = vec![jobs];
        while let Some(mut jobs) = steps.pop() {
            if jobs.is_empty() {
                continue;
            }
            let Some(fault) = self.send_step(&jobs).await? else { continue };
            // A topic refuses whole batches. Halving the step finds the jobs that are the cause.
            let was_alone = jobs.len() == 1;
            jobs.retain(|job| !self.progress.handled.contains(job.letter));
            if was_alone {
                refused.extend(jobs.pop().map(|job| (job, fault)));
            } else {
                steps.push(jobs.split_off(jobs.len() / 2));
                steps.push(jobs);
            }
        }
        Ok(refused)
    }

    /// Stores the progress, with its note if it has one.
    ///
    /// # Errors
    /// The transaction has failed.
    pub async fn store(&mut self) -> Result<()> {
        let topic = self.target.progress_topic();
        let value = serde_json::to_vec(&self.progress).map_err(Fault::invalid)?;
        let key = self.target.group().as_bytes();
        let record =
            RecordRef { partition: Some(0), key: Some(key), value: Some(&value), ..RecordRef::default() };
        match self.transact(&[(&topic, record)]).await? {
            Some(fault) => Err(fault.context(format!("cannot store the progress in {topic}")).with_remedy(format!(
                "The progress is one record of {} bytes. If that is too large, raise max.message.bytes and \
                 segment.bytes of this topic, and repeat the redrive.",
                value.len()
            ))),
            None => Ok(()),
        }
    }

    /// Returns the fault if a topic has refused one of the jobs. The others may have been written then.
    async fn send_step(&mut self, jobs: &[Job]) -> Result<Option<Fault>> {
        let note = Note::of(self.cluster, jobs).await?;
        let timestamp_ms = Some(note.timestamp);
        self.progress.note = Some(note);
        self.store().await?;
        let headers = Vec::from_iter(jobs.iter().map(Job::headers));
        let records = jobs.iter().zip(&headers).map(|(job, headers)| {
            let record = RecordRef {
                partition: Some(job.partition.partition),
                key: job.record.key.as_deref(),
                value: job.record.value.as_deref(),
                shared_value: None,
                headers,
                timestamp_ms,
            };
            (&*job.partition.topic, record)
        });
        let refusal = self.transact(&Vec::from_iter(records)).await?;
        if refusal.is_some() {
            self.settle().await?;
        } else {
            self.progress.note = None;
            jobs.iter().for_each(|job| self.progress.handled.add(job.letter));
        }
        Ok(refusal)
    }

    /// Writes records in one transaction. If a topic refuses one, it aborts the transaction and returns the fault.
    async fn transact(&mut self, records: &[(&str, RecordRef<'_>)]) -> Result<Option<Fault>> {
        let target = self.target;
        self.producer.begin_transaction().map_err(|fault| explain(fault, target))?;
        let mut deliveries = Vec::new();
        let mut faults = Vec::new();
        for (topic, record) in records {
            match self.producer.send_one(topic, *record, |_| None).await {
                Ok(delivery) => deliveries.push(delivery),
                Err(fault) => {
                    faults.push(fault);
                    break;
                }
            }
        }
        let fault = match self.producer.commit_transaction().await {
            Ok(()) => return Ok(None),
            Err(fault @ TransactionFault::Abortable(_)) => fault,
            Err(fault) => return Err(explain(fault, target)),
        };
        self.producer.abort_transaction().await.map_err(|fault| explain(fault, target))?;
        for delivery in deliveries {
            faults.extend(delivery.await.err());
        }
        match faults.into_iter().find(is_refusal) {
            Some(refusal) => Ok(Some(refusal.into())),
            None => Err(explain(fault, target)),
        }
    }

    /// Replaces the note by the letters whose jobs have reached the group.
    async fn settle(&mut self) -> Result<()> {
        let Some(note) = self.progress.note.take() else { return Ok(()) };
        let visibility = Visibility { reads_committed: self.target.reads_committed, is_final: true };
        self.warnings.extend(note.settle(self.cluster, visibility, &mut self.progress.handled).await?);
        Ok(())
    }
}

fn is_refusal(fault: &ProduceFault) -> bool {
    match fault {
        ProduceFault::Client(fault) => fault.error_code().is_some_and(|error| REFUSALS.contains(&error)),
        ProduceFault::TooLarge { .. } | ProduceFault::LargerThanMemory { .. } => true,
        _ => false,
    }
}

fn explain(fault: TransactionFault, target: &Target) -> Fault {
    let cause = match &fault {
        TransactionFault::Abortable(cause) | TransactionFault::Fatal(cause) => Fault::from((**cause).clone()),
        TransactionFault::TimedOut { .. } => {
            let message = format!("a transaction has no result after {} s", TIMEOUT.as_secs());
            return Fault::new(FaultKind::Unavailable, message)
                .with_remedy("Check with `klamm doctor` that transactions work, and repeat the redrive.");
        }
        _ => return Fault::new(FaultKind::Unavailable, fault),
    };
    let is = |error: ErrorCode| cause.code == Some(error.name());
    if is(ErrorCode::ProducerFenced) || is(ErrorCode::InvalidProducerEpoch) {
        let message = format!("another redrive of group {} has taken over", target.group());
        return Fault::new(FaultKind::Conflict, message).with_remedy(
            "If none has, a transaction has timed out. A repeated redrive sends only what is left.",
        );
    }
    if is(ErrorCode::TransactionalIdAuthorizationFailed) {
        let id = target.transactional_id();
        return cause
            .with_remedy(format!("The user needs the permission Write on the transactional id {id}."));
    }
    cause
}
