//! The names, workers and clients of one test.

use std::time::Duration;

use klamm_base::TopicPartition;
use klamm_client_core::consumer::{ConsumedRecord, IsolationLevel, StartAt};
use klamm_client_core::producer::NewRecord;
use klamm_client_core::properties::parse_properties;
use klamm_client_core::{Consumer, ConsumerOptions};
use klamm_connect_api::Properties;

use crate::config::topic_creation::NewTopic;
use crate::tests::harness::{Harness, PATIENCE, worker_config};
use crate::topics::admin::{create, partition_count};
use crate::{Mode, WorkerConfig};

pub struct Site {
    /// Of the connector and its topic.
    pub name: String,
}

impl Site {
    pub fn new(test: &str) -> Site {
        Site { name: format!("{test}-{}", klamm_client_core::runtime::now_ms()) }
    }

    pub fn config(&self, lines: &str) -> WorkerConfig {
        let (address, name) =
            (std::env::var("KLAMM_TEST_BOOTSTRAP").expect("KLAMM_TEST_BOOTSTRAP is set"), &self.name);
        let topic =
            |kind| format!("{kind}.storage.topic={name}-{kind}\n{kind}.storage.replication.factor=1\n");
        let topics = ["config", "offset", "status"].map(topic).concat();
        let base =
            format!("bootstrap.servers={address}\ngroup.id={name}\noffset.storage.partitions=3\n{topics}");
        worker_config(Mode::Distributed, &(base + &login() + lines))
    }

    pub async fn worker(&self, lines: &str) -> Harness {
        Harness::start(self.config(lines)).await
    }

    pub async fn create(&self, topic: &str, partitions: i64) {
        let (name, replicas_setting, configs) = (topic.to_owned(), String::new(), Properties::new());
        let topic = NewTopic { name, partitions, replicas: 1, replicas_setting, configs };
        let cluster = self.config("").cluster("test").unwrap();
        create(&cluster, &topic).await.unwrap();
        // The controller answers before the broker knows the topic.
        while partition_count(&cluster, &topic.name).await.unwrap().is_none() {}
    }

    /// Writes to the test's topic, to its first `partitions` in turn.
    pub async fn write(&self, partitions: i32, values: &[impl ToString]) {
        let producer = self.config("").producer("test", None).unwrap();
        for (partition, value) in (0..partitions).cycle().zip(values) {
            let (topic, headers) = (self.name.clone(), vec![("own".to_owned(), Some("header".into()))]);
            let value = Some(value.to_string().into());
            let record =
                NewRecord { topic, partition: Some(partition), value, headers, ..NewRecord::default() };
            producer.send(record).await.unwrap().await.unwrap();
        }
    }

    /// The committed records of partition 0, up to one with this value.
    pub async fn read(&self, topic: &str, last: &str) -> Vec<ConsumedRecord> {
        let options =
            ConsumerOptions { isolation_level: IsolationLevel::ReadCommitted, ..ConsumerOptions::default() };
        let mut consumer = Consumer::new(self.config("").cluster("test").unwrap(), options);
        consumer.assign([(TopicPartition::new(topic, 0), StartAt::Offset(0))]);
        let mut records = Vec::new();
        let read = async {
            while !records.iter().any(|record| value(record) == last) {
                records.extend(consumer.poll(Duration::from_secs(1)).await.unwrap());
            }
        };
        tokio::time::timeout(PATIENCE, read).await.unwrap_or_else(|_| panic!("{last} is not in {topic}"));
        records
    }

    pub async fn values(&self, topic: &str, last: &str) -> Vec<String> {
        self.read(topic, last).await.iter().map(value).collect()
    }
}

/// The properties for TLS and SASL, also with the prefixes for tasks.
fn login() -> String {
    let Ok(path) = std::env::var("KLAMM_TEST_CLIENT_PROPERTIES") else { return String::new() };
    let properties = parse_properties(&std::fs::read(path).unwrap()).unwrap();
    let with_prefix =
        |prefix| properties.iter().map(move |(name, value)| format!("{prefix}{name}={value}\n"));
    ["", "producer.", "consumer."].into_iter().flat_map(with_prefix).collect()
}

pub fn value(record: &ConsumedRecord) -> String {
    String::from_utf8_lossy(record.value.as_deref().unwrap_or(b"null")).into_owned()
}

pub fn numbers(numbers: impl IntoIterator<Item = i32>) -> Vec<String> {
    numbers.into_iter().map(|number| number.to_string()).collect()
}
