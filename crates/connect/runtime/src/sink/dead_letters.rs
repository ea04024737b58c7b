//! Writes the records that a sink skips to a topic (Kafka: `DeadLetterQueueReporter`).

use std::sync::Arc;

use klamm_client_core::producer::{Delivery, ProduceFault, RecordRef};
use klamm_client_core::{HeaderRef, Producer};
use klamm_connect_api::{Failure, Origin, Properties};
use tokio::sync::Mutex;

use crate::config::clients::Client;
use crate::config::common::{DEAD_LETTER_HEADERS, DEAD_LETTER_REPLICAS, DEAD_LETTER_TOPIC};
use crate::config::connector::ConnectorConfig;
use crate::config::topic_creation::NewTopic;
use crate::errors::kinds::{produce_failure, unskippable};
use crate::errors::policy::Fault;
use crate::event::TaskId;
use crate::instance::Instance;
use crate::topics::admin::create_if_missing;

/// Maximum number of records without an acknowledgement.
const WAITING_MAX: usize = 1000;

/// Java's class for bad records, which tools expect in a header.
const EXCEPTION: &str = "org.apache.kafka.connect.errors.DataException";

/// The dead letter queue of one task.
pub struct DeadLetters {
    instance: Arc<Instance>,
    id: TaskId,
    topic: String,
    /// Whether each record gets headers with its place and its error.
    has_context: bool,
    producer: Producer,
    /// The records whose acknowledgements have not been awaited yet.
    waiting: Mutex<Vec<Delivery>>,
}

impl DeadLetters {
    /// Creates the topic if it is missing; `None` if the connector has none.
    pub async fn open(
        config: &ConnectorConfig<'_>,
        instance: &Arc<Instance>,
        id: &TaskId,
    ) -> Result<Option<DeadLetters>, Failure> {
        let topic = config.settings.text(&DEAD_LETTER_TOPIC).to_owned();
        if topic.is_empty() {
            return Ok(None);
        }
        let new_topic = NewTopic {
            name: topic.clone(),
            partitions: 1,
            replicas: config.settings.number(&DEAD_LETTER_REPLICAS),
            replicas_setting: DEAD_LETTER_REPLICAS.name.to_owned(),
            configs: Properties::new(),
        };
        let admin = config.client(Client::Admin, &format!("connector-dlq-adminclient-{id}"))?.admin()?;
        create_if_missing(&admin, &new_topic).await?;
        let (cluster, options) =
            config.client(Client::Producer, &format!("connector-dlq-producer-{id}"))?.producer()?;
        Ok(Some(DeadLetters {
            instance: instance.clone(),
            id: id.clone(),
            topic,
            has_context: config.settings.flag(&DEAD_LETTER_HEADERS),
            producer: Producer::start(cluster, options),
            waiting: Mutex::default(),
        }))
    }

    /// Sends a record as it was read. [`DeadLetters::wait_until_written`] waits for the acknowledgement.
    pub async fn send(&self, origin: &Origin, fault: &Fault) -> Result<(), Failure> {
        let context = if self.has_context { self.context(origin, fault) } else { Vec::new() };
        let original = origin.headers.iter().map(|(key, value)| HeaderRef { key, value: value.as_deref() });
        let added = context
            .iter()
            .map(|(key, value)| HeaderRef { key: key.as_bytes(), value: Some(value.as_bytes()) });
        let headers: Vec<HeaderRef<'_>> = original.chain(added).collect();
        let record = RecordRef {
            partition: None,
            key: origin.key.as_deref(),
            value: origin.value.as_deref(),
            shared_value: None,
            headers: &headers,
            timestamp_ms: origin.timestamp_ms,
        };
        let mut waiting = self.waiting.lock().await;
        self.instance.counters.dead_letters.add(1);
        let sent = self.producer.send_one(&self.topic, record, |_| None).await;
        let delivery = sent.map_err(|fault| self.failed(&fault))?;
        waiting.push(delivery);
        if waiting.len() >= WAITING_MAX {
            self.wait_for(&mut waiting).await?;
        }
        Ok(())
    }

    /// Waits until all records are acknowledged.
    pub async fn wait_until_written(&self) -> Result<(), Failure> {
        let mut waiting = self.waiting.lock().await;
        self.wait_for(&mut waiting).await
    }

    /// After a failure the list stays, so that each later commit fails too.
    async fn wait_for(&self, waiting: &mut Vec<Delivery>) -> Result<(), Failure> {
        for delivery in waiting.iter_mut() {
            delivery.await.map_err(|fault| self.failed(&fault))?;
        }
        waiting.clear();
        Ok(())
    }

    fn failed(&self, fault: &ProduceFault) -> Failure {
        self.instance.counters.failed_dead_letters.add(1);
        unskippable(produce_failure(fault))
            .context(format!("cannot write to the dead letter queue {}", self.topic))
    }

    /// The names and values of the headers that describe a record's place and its error.
    fn context(&self, origin: &Origin, fault: &Fault) -> Vec<(String, String)> {
        let message = self.instance.hide(&fault.failure.message);
        let trace = format!("{EXCEPTION}: {message}\n");
        let headers = [
            ("topic", origin.partition.topic.to_string()),
            ("partition", origin.partition.partition.to_string()),
            ("offset", origin.offset.to_string()),
            ("connector.name", self.id.connector.clone()),
            ("task.id", self.id.task.to_string()),
            ("stage", fault.stage.name.to_owned()),
            ("class.name", fault.stage.class.to_owned()),
            ("exception.class.name", EXCEPTION.to_owned()),
            ("exception.message", message),
            ("exception.stacktrace", trace),
        ];
        headers.into_iter().map(|(name, value)| (format!("__connect.errors.{name}"), value)).collect()
    }
}
