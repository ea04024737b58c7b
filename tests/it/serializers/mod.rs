//! The clients of the Schema Registry against a running node: serializers of `klamm-client`, also in streams, and the console tools.

mod avro;
mod console;
mod formats;
mod gate;
mod outages;
mod rest;
mod streams;

use std::io::Write;
use std::process::Stdio;

use klamm_client::registry::{Schema, SchemaRegistry};
use klamm_client::{
    Config, ConsumerRecord, Deserializer, KafkaConsumer, KafkaProducer, ProducerRecord, Serializer, Standard,
    TopicPartition,
};
use serde::{Deserialize, Serialize};

use crate::process::{Node, PATIENCE, klamm};

const ORDER: &str = r#"{"type": "record", "name": "Order", "namespace": "shop", "fields": [
    {"name": "article", "type": "string"}, {"name": "count", "type": "int"}]}"#;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Order {
    article: String,
    count: i32,
}

fn order(count: i32) -> Order {
    Order { article: "tea".to_owned(), count }
}

/// [`ORDER`] with another field.
fn order_with(field: &str) -> Schema {
    Schema::avro(ORDER.replace("}]}", &format!("}}, {field}]}}")))
}

/// A node with its registry.
struct Site {
    node: Node,
    url: String,
    dir: tempfile::TempDir,
}

impl Site {
    fn start() -> Site {
        Site::with(&[])
    }

    fn with(options: &[&str]) -> Site {
        let dir = tempfile::tempdir().expect("a folder");
        let mut command = klamm();
        command.args(["dev", "--port", "0", "--registry-port", "0", "--dir"]).arg(dir.path().join("data"));
        let mut node = Node::start(command.args(options));
        let url = node.registry_url();
        Site { node, url, dir }
    }

    fn config(&self) -> Config {
        let config =
            Config::new(format!("localhost:{}", self.node.port)).set("schema.registry.url", &self.url);
        config.set("auto.offset.reset", "earliest").set("fetch.max.wait.ms", 20).set("retries.wait.ms", 10)
    }

    fn registry(&self) -> SchemaRegistry {
        SchemaRegistry::new(&self.config()).expect("settings")
    }

    /// Sends one value without a key.
    async fn send<T: ?Sized + 'static>(
        &self,
        topic: &str,
        values: impl Serializer<T>,
        value: &T,
    ) -> klamm_client::Result<()> {
        let producer = KafkaProducer::<(), T>::with_serializers(&self.config(), Standard, values)?;
        producer.send(ProducerRecord::new(topic).value(value)).await.map(drop)
    }

    fn consumer<T: 'static>(&self, topic: &str, values: impl Deserializer<T>) -> KafkaConsumer<(), T> {
        let mut consumer =
            KafkaConsumer::with_deserializers(&self.config(), Standard, values).expect("settings");
        consumer.assign([TopicPartition::new(topic, 0)]).expect("idle");
        consumer
    }

    /// The first value of a topic.
    async fn first<T: 'static>(&self, topic: &str, values: impl Deserializer<T>) -> klamm_client::Result<T> {
        Ok(next(&mut self.consumer(topic, values)).await?.value.expect("not null"))
    }

    /// Exit code, standard output and standard error of a console tool. `properties` may replace the registry's URL.
    fn tool(&self, words: &str, properties: &[&str], input: &str) -> (i32, String, String) {
        let mut command = klamm();
        command.args(words.split(' ')).args(["--bootstrap-server", &format!("localhost:{}", self.node.port)]);
        command.args(["--property", &format!("schema.registry.url={}", self.url)]);
        command.args(properties.iter().flat_map(|property| ["--property", property]));
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("it runs");
        // A tool that refuses its settings does not read.
        let _ = child.stdin.take().expect("piped").write_all(input.as_bytes());
        let output = child.wait_with_output().expect("our child");
        let text = |bytes| String::from_utf8(bytes).expect("text");
        (output.status.code().expect("no signal"), text(output.stdout), text(output.stderr))
    }
}

async fn next<K: 'static, V: 'static>(
    consumer: &mut KafkaConsumer<K, V>,
) -> klamm_client::Result<ConsumerRecord<K, V>> {
    tokio::time::timeout(PATIENCE, consumer.recv()).await.expect("a record or an error")
}

#[track_caller]
fn assert_names(message: impl ToString, parts: &[&str]) {
    let message = message.to_string();
    assert!(parts.iter().all(|part| message.contains(part)), "{parts:?} in {message}");
}
