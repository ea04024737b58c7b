//! A registry that is slow or unreachable. Each test has a runtime with a single thread.

use std::borrow::Cow;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use klamm_client::registry::{AvroDeserializer, AvroSerializer, Schema};
use klamm_client::{
    BoxError, Bytes, Config, ConsumerRecord, ErrorKind, Interceptor, KafkaConsumer, KafkaProducer,
    ProducerRecord, Serializer, Standard, TopicPartition,
};
use klamm_testing::timing::with_growing_limit;

use super::gate::{Gate, Mode};
use super::{ORDER, Order, Site, assert_names, next, order};

const MOMENT: Duration = Duration::from_millis(10);

fn orders(config: &Config) -> AvroSerializer {
    AvroSerializer::new(config, Schema::avro(ORDER)).unwrap()
}

/// A node with one order, and settings that reach its registry through a gate.
async fn gated(mode: Mode) -> (Site, Gate, Config) {
    let site = Site::start();
    site.send("orders", orders(&site.config()), &order(1)).await.unwrap();
    let gate = Gate::start(&site.url, mode);
    let config = site.config().set("schema.registry.url", &gate.url).set("max.retries", 1);
    (site, gate, config)
}

#[tokio::test]
async fn a_consumer_stays_at_its_record_while_the_registry_fails() {
    let (site, gate, config) = gated(Mode::Closed).await;
    let mut consumer = site.consumer("orders", AvroDeserializer::new(&config).unwrap());
    for (mode, kind, is_retriable) in [
        (Mode::Closed, ErrorKind::Connection, true),
        (Mode::Answering("503 Unavailable"), ErrorKind::Registry, true),
        (Mode::Answering("404 Not Found"), ErrorKind::Registry, false),
        (Mode::Answering("200 OK"), ErrorKind::Registry, false),
        (Mode::Answering("401 Unauthorized"), ErrorKind::Authentication, false),
    ] {
        gate.set(mode);
        let error = next(&mut consumer).await.unwrap_err();
        assert_eq!(
            (error.kind(), error.is_retriable(), error.offset()),
            (kind, is_retriable, Some(0)),
            "{error}"
        );
        assert_names(error, &["offset 0 of orders-0", "schema id 1", &gate.url]);
    }
    assert_eq!(gate.heads().len(), 2 + 2 + 1 + 1 + 1);
    gate.set(Mode::Open);
    assert_eq!(next(&mut consumer).await.unwrap().value, Some(order(1)));

    gate.set(Mode::Closed);
    site.send("orders", orders(&site.config()), &order(2)).await.unwrap();
    assert_eq!(next(&mut consumer).await.unwrap().value, Some(order(2)), "the schema is cached");
}

struct Counter(Arc<AtomicUsize>);

impl Interceptor for Counter {
    fn on_consume(&self, _: &mut ConsumerRecord<Bytes, Bytes>) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }
}

#[tokio::test]
async fn polls_end_and_can_be_cancelled_during_one_lookup() {
    let (_site, gate, config) = gated(Mode::Holding).await;
    let (seen, values) = (Arc::new(AtomicUsize::new(0)), AvroDeserializer::new(&config).unwrap());
    let config = config.interceptor(Counter(seen.clone()));
    let mut consumer = KafkaConsumer::<(), Order>::with_deserializers(&config, Standard, values).unwrap();
    consumer.assign([TopicPartition::new("orders", 0)]).unwrap();
    while gate.heads().is_empty() {
        assert_eq!(consumer.poll(MOMENT).await.unwrap().len(), 0);
    }
    for _ in 0..3 {
        assert_eq!(consumer.poll(Duration::ZERO).await.unwrap().len(), 0);
        assert!(tokio::time::timeout(MOMENT, consumer.recv()).await.is_err());
    }
    gate.set(Mode::Open);
    assert_eq!(next(&mut consumer).await.unwrap().value, Some(order(1)));
    assert_eq!((gate.heads().len(), seen.load(Ordering::Relaxed)), (1, 1));
}

/// An application's serializer around one of the registry.
struct Counts(AvroSerializer);

impl Serializer<i32> for Counts {
    fn serialize<'a>(&self, topic: &str, count: &'a i32) -> Result<Cow<'a, [u8]>, BoxError> {
        Ok(self.0.serialize(topic, &order(*count))?.into_owned().into())
    }
}

#[test]
fn a_producer_queues_nothing_until_it_has_the_id() {
    #[tokio::main(flavor = "current_thread")]
    async fn attempt(limit: Duration) {
        let (site, gate, config) = gated(Mode::Closed).await;
        let values = orders(&config);
        let start = |config: &Config| {
            KafkaProducer::<(), i32>::with_serializers(config, Standard, Counts(values.clone())).unwrap()
        };
        let (producer, impatient) = (start(&config), start(&config.set("max.block.ms", limit.as_millis())));
        let record = |count| ProducerRecord::new("orders").value(count);
        let error = producer.send(record(&2)).await.unwrap_err();
        assert_eq!((error.kind(), error.is_retriable()), (ErrorKind::Connection, true));
        assert_names(error, &["topic orders", "subject orders-value", &gate.url]);

        gate.set(Mode::Holding);
        let error = impatient.send(record(&3)).await.unwrap_err();
        assert_eq!((error.kind(), error.is_retriable()), (ErrorKind::Timeout, true));
        assert_names(error, &["Schema Registry", "max.block.ms"]);
        assert!(tokio::time::timeout(MOMENT, producer.enqueue(record(&4))).await.is_err());

        gate.set(Mode::Open);
        assert_eq!(producer.send(record(&5)).await.unwrap().offset, 1);
        assert_eq!(gate.heads().len(), 2 + 1);
        assert_eq!(site.registry().versions("orders-value").await.unwrap(), [1]);
    }
    with_growing_limit(Duration::from_millis(50), attempt);
}
