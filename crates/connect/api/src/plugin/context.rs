//! What the worker does for a connector or a task (Kafka: `SourceTaskContext`, `SinkTaskContext`).

use std::fmt;
use std::path::PathBuf;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;

use klamm_base::{TopicPartition, Uuid};

use super::messages::{Messages, Warnings};
use super::metrics::Metrics;
use crate::failure::Failure;
use crate::offsets::{Fields, SinkOffsets};
use crate::record::Origin;
use crate::refill::{RefillAnswers, RefillRequest};
use crate::settings::Properties;

/// A future that stays on its thread.
pub type LocalFuture<'a, T> = Pin<Box<dyn Future<Output = T> + 'a>>;

/// The worker's side of a [`Context`]. Each function is described at the function of [`Context`] that has
/// its name.
pub trait Host {
    fn offsets<'a>(
        &'a self,
        partitions: &'a [Fields],
    ) -> LocalFuture<'a, Result<Vec<Option<Fields>>, Failure>>;

    fn reject<'a>(&'a self, origin: &'a Origin, cause: Failure) -> LocalFuture<'a, Result<(), Failure>>;

    fn commit<'a>(&'a self, offsets: &'a SinkOffsets) -> LocalFuture<'a, Result<(), Failure>>;

    fn end_offset<'a>(&'a self, _partition: &'a TopicPartition) -> LocalFuture<'a, Option<i64>> {
        Box::pin(std::future::ready(None))
    }

    fn topic_id<'a>(&'a self, _topic: &'a str) -> LocalFuture<'a, Option<Uuid>> {
        Box::pin(std::future::ready(None))
    }

    fn partition_count<'a>(&'a self, _topic: &'a str) -> LocalFuture<'a, Option<usize>> {
        Box::pin(std::future::ready(None))
    }

    fn request_refills<'a>(&'a self, _request: &'a RefillRequest) -> LocalFuture<'a, RefillAnswers> {
        Box::pin(std::future::ready(RefillAnswers::new()))
    }
}

/// The surroundings of a connector or a task. A task may keep a clone.
#[derive(Clone)]
#[non_exhaustive]
pub struct Context {
    /// The name of the connector.
    pub connector: String,
    /// The number of the task, from 0; `None` outside a task.
    pub task: Option<u32>,
    /// Whether a source's records and offsets are committed in one transaction.
    pub is_exactly_once: bool,
    /// The folders in which the worker allows connectors to read and write data.
    pub file_folders: Vec<PathBuf>,
    /// The metrics that the connector or the task publishes.
    pub metrics: Metrics,
    /// The warnings of [`Context::warn`], for code that has no context.
    pub warnings: Warnings,
    /// The messages of [`Context::report_progress`].
    pub progress: Messages,
    /// All properties of the connector, with the values of their placeholders. `key.converter`, `value.converter`
    /// and their settings are the worker's if the connector names no converter.
    pub properties: Properties,
    /// For a source that fills `Batch::offset_topics`: the topics for which this task must return neither records nor offsets.
    pub stopped_topics: Vec<Arc<str>>,
    /// For a source: `bootstrap.servers` and the settings of TLS and SASL with which the worker writes its records.
    pub connection: Properties,
    host: Rc<dyn Host>,
}

impl Context {
    pub fn new(connector: &str, host: Rc<dyn Host>) -> Context {
        Context {
            connector: connector.to_owned(),
            task: None,
            is_exactly_once: false,
            file_folders: Vec::new(),
            metrics: Metrics::default(),
            warnings: Warnings::default(),
            progress: Messages::default(),
            properties: Properties::new(),
            stopped_topics: Vec::new(),
            connection: Properties::new(),
            host,
        }
    }

    /// Tells users of a problem that does not stop the connector; the message should name the remedy. From `probe`
    /// it appears in the validation, and from a task or `plan` in the status. It is logged once for each key.
    ///
    /// It outlasts transient failures, and ends when the connector or the task is restarted or moves.
    pub fn warn(&self, key: &str, message: impl fmt::Display) {
        self.warnings.set(key, message);
    }

    /// Removes a warning whose cause is gone.
    pub fn clear_warning(&self, key: &str) {
        self.warnings.clear(key);
    }

    /// Tells users how far a healthy connector or task has come. It replaces the message of its key, and is never logged.
    ///
    /// It appears in the status within ten seconds, and lasts as long as a warning would. `progress.clear` removes it.
    pub fn report_progress(&self, key: &str, message: impl fmt::Display) {
        self.progress.set(key, message);
    }

    /// For a source: the committed offset of each of these partitions, if it has one.
    ///
    /// # Errors
    /// The offsets cannot be read.
    pub async fn offsets(&self, partitions: &[Fields]) -> Result<Vec<Option<Fields>>, Failure> {
        self.host.offsets(partitions).await
    }

    /// Like [`Context::offsets`], for one partition.
    ///
    /// # Errors
    /// The offset cannot be read.
    pub async fn offset(&self, partition: &Fields) -> Result<Option<Fields>, Failure> {
        let mut offsets = self.offsets(std::slice::from_ref(partition)).await?;
        Ok(offsets.pop().flatten())
    }

    /// For a sink: reports a record that it can never write. The worker skips it, and writes it to the dead letter queue.
    /// A fatal cause stops only the record's topic.
    ///
    /// # Errors
    /// The task must stop, because `errors.tolerance` is `none` or `cause` is not a bad record. Return the failure.
    pub async fn reject(&self, origin: &Origin, cause: Failure) -> Result<(), Failure> {
        self.host.reject(origin, cause).await
    }

    /// For a sink, in `put`: the offset after the last readable record of one of its partitions, as of the last fetch.
    pub async fn end_offset(&self, partition: &TopicPartition) -> Option<i64> {
        self.host.end_offset(partition).await
    }

    /// For a sink, in `put`: the id of the topic from which its records were read. `topic` is the name in their [`Origin`].
    /// If a topic is deleted and created again, no call of `put` has records of both.
    ///
    /// `None` before the first records of the topic, and with brokers whose Fetch responses have no ids (before Kafka 3.1).
    pub async fn topic_id(&self, topic: &str) -> Option<Uuid> {
        self.host.topic_id(topic).await
    }

    /// For a sink: the number of partitions of a topic that it reads, including those of other tasks, as far as it is known.
    pub async fn partition_count(&self, topic: &str) -> Option<usize> {
        self.host.partition_count(topic).await
    }

    /// For a sink: passes the request to those sources of its workers whose `topic.prefix` begins one of the topics. A topic
    /// without such a source gets no answer. It can take minutes.
    pub async fn request_refills(&self, request: &RefillRequest) -> RefillAnswers {
        self.host.request_refills(request).await
    }

    /// For a sink, in `put`, `flush` or `assigned`: commits offsets now, after the dead letters before them are written.
    ///
    /// # Errors
    /// The commit has failed, for instance because another task has the partitions by now. Return the failure.
    pub async fn commit(&self, offsets: &SinkOffsets) -> Result<(), Failure> {
        self.host.commit(offsets).await
    }
}
