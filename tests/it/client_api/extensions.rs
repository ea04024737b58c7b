//! The application's partitioners, assignors, interceptors and connectors.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use klamm_client::{
    Assignor, BoxError, Bytes, Config, Connector, ConsumerRecord, Error, ErrorKind, Group, Interceptor,
    KafkaProducer, OutgoingRecord, Placement, ProducerRecord, TopicPartition,
};
use tokio::io::{BufStream, DuplexStream};
use tokio::net::TcpStream;

use super::{Broker, MOMENT, Numbers, PROTOCOLS, next, partition, patiently, take};
use crate::process::{Node, klamm};

#[tokio::test]
async fn a_partitioner_chooses_unless_the_record_does() {
    let broker = Broker::start();
    broker.create("t", 3, &[]);
    let config = broker.config().partitioner(|record: &Placement<'_>| Some(record.value?.len() as i32));
    let producer = KafkaProducer::<str, str>::new(&config).unwrap();
    assert_eq!(producer.send(ProducerRecord::new("t").value("ab")).await.unwrap().partition, 2);
    assert_eq!(producer.send(ProducerRecord::new("t").value("ab").partition(1)).await.unwrap().partition, 1);
    assert!(producer.send(ProducerRecord::new("t")).await.unwrap().partition < 3);
    let error = producer.send(ProducerRecord::new("t").value("abc")).await.unwrap_err();
    assert!(error.to_string().ends_with("topic t has no partition 3"), "{error}");
}

/// Gives all partitions to the member with the highest rank.
struct Ranked(u8);

impl Assignor for Ranked {
    fn name(&self) -> &str {
        "ranked"
    }

    fn assign(&self, group: &Group) -> Result<BTreeMap<TopicPartition, String>, BoxError> {
        let best = group.members.iter().max_by_key(|member| member.user_data.clone()).ok_or("no member")?;
        let id = if self.0 == 0 { "stranger" } else { &best.id };
        Ok(group.partitions.iter().map(|partition| (partition.clone(), id.to_owned())).collect())
    }

    fn is_cooperative(&self) -> bool {
        true
    }

    fn user_data(&self) -> Option<Bytes> {
        Some(vec![self.0].into())
    }
}

#[tokio::test]
async fn a_cooperative_assignor_moves_partitions_in_two_rounds() {
    let broker = Broker::start();
    broker.fill("t", 2, 2).await;
    let member = |group, rank| {
        let config =
            broker.config().set("group.id", group).set("heartbeat.interval.ms", 50).assignor(Ranked(rank));
        let mut consumer = Numbers::new(&config).unwrap();
        consumer.subscribe(["t"]).unwrap();
        consumer
    };
    let mut low = member("g", 1);
    take(&mut low, 2).await;
    let mut high = member("g", 2);
    patiently(async || {
        for consumer in [&mut low, &mut high] {
            assert_eq!(consumer.poll(MOMENT).await.unwrap(), [], "the offsets were committed");
        }
        assert!(low.assignment().len() + high.assignment().len() <= 2);
        (high.assignment().len() == 2).then_some(())
    })
    .await;
    let error = next(&mut member("other", 0)).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Config);
    assert!(
        error.to_string().ends_with("the assignor ranked has failed: the group has no member stranger"),
        "{error}"
    );
}

/// Stores values with inverted bits, and notes results and commits.
#[derive(Clone, Default)]
struct Inverter(Arc<Mutex<Vec<String>>>);

fn invert(value: &mut Option<Bytes>) {
    *value = value.as_ref().map(|bytes| bytes.iter().map(|byte| !byte).collect());
}

impl Interceptor for Inverter {
    fn on_send(&self, record: &mut OutgoingRecord) {
        invert(&mut record.value);
    }

    fn on_delivery(&self, partition: &TopicPartition, result: Result<i64, &Error>) {
        self.0.lock().unwrap().push(format!("{partition} {:?}", result.map_err(Error::kind)));
    }

    fn on_consume(&self, record: &mut ConsumerRecord<Bytes, Bytes>) {
        invert(&mut record.value);
    }

    fn on_commit(&self, offsets: &BTreeMap<TopicPartition, i64>) {
        self.0.lock().unwrap().push(format!("committed {}", offsets[&partition("t", 0)]));
    }
}

#[tokio::test]
async fn interceptors_change_records_and_see_each_result_once() {
    let (broker, inverter) = (Broker::start(), Inverter::default());
    broker.create("t", 1, &["cleanup.policy=compact"]);
    let config = broker.config().set("group.id", "g").set("linger.ms", 60_000).interceptor(inverter.clone());
    let producer = KafkaProducer::<str, i32>::new(&config).unwrap();
    for (key, value) in [(Some("a"), 5), (None, 6), (Some("c"), 7)] {
        producer.enqueue(ProducerRecord::new("t").optional_key(key).value(&value)).await.unwrap();
    }
    assert!(producer.close().await.is_err());
    assert_eq!(broker.numbers("t").await, [!5, !7]);
    let mut consumer = Numbers::new(&config).unwrap();
    consumer.subscribe(["t"]).unwrap();
    assert_eq!(take(&mut consumer, 2).await, [5, 7]);
    consumer.close().await.unwrap();
    assert_eq!(
        *inverter.0.lock().unwrap(),
        ["t-0 Err(InvalidRecord)", "t-0 Ok(0)", "t-0 Ok(1)", "committed 2"]
    );
}

/// Connects through a narrow pipe with a buffer, and notes the ports.
#[derive(Clone, Default)]
struct Tunnel(Arc<Mutex<Vec<u16>>>);

impl Connector for Tunnel {
    type Stream = BufStream<DuplexStream>;

    async fn connect(&self, _: &str, port: u16) -> std::io::Result<Self::Stream> {
        self.0.lock().unwrap().push(port);
        let (mut tcp, (near, mut far)) =
            (TcpStream::connect(("127.0.0.1", port)).await?, tokio::io::duplex(1000));
        tcp.set_nodelay(true)?;
        tokio::spawn(async move { tokio::io::copy_bidirectional(&mut tcp, &mut far).await });
        Ok(BufStream::new(near))
    }
}

#[tokio::test]
async fn tls_and_sasl_work_through_a_connector() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::start(klamm().args(["dev", "--secure", "--port", "0", "--dir"]).arg(dir.path()));
    let (file, tunnel) = (dir.path().join("client.properties"), Tunnel::default());
    let config = Config::from_file(file)
        .unwrap()
        .set("bootstrap.servers", format!("localhost:{}", node.port))
        .connector(tunnel.clone());
    let (producer, value): (KafkaProducer, _) = (KafkaProducer::new(&config).unwrap(), vec![7; 300_000]);
    producer.send(ProducerRecord::new("t").value(&value)).await.unwrap();
    let member = config
        .clone()
        .set("group.id", "g")
        .set("auto.offset.reset", "earliest")
        .set(PROTOCOLS[2].0, PROTOCOLS[2].1);
    let mut consumer = klamm_client::KafkaConsumer::<(), Vec<u8>>::new(&member).unwrap();
    consumer.subscribe(["t"]).unwrap();
    assert_eq!(next(&mut consumer).await.unwrap().value, Some(value));
    let connections = producer.statistics().traffic.connections + consumer.statistics().traffic.connections;
    assert!(tunnel.0.lock().unwrap().len() as u64 >= connections && connections > 2);

    let wrong = config.set("sasl.username", "admin").set("sasl.password", "a \"wrong\" \\ one");
    let error =
        KafkaProducer::<(), ()>::new(&wrong).unwrap().send(ProducerRecord::new("t")).await.unwrap_err();
    assert_eq!((error.kind(), error.is_retriable()), (ErrorKind::Authentication, false), "{error}");
}
