//! `kafka-e2e-latency`: the time from sending a record to reading it (Kafka: `EndToEndLatency`).

mod options;

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use bytes::Bytes;
use klamm_base::TopicPartition;
use klamm_client_core::admin::topics::{CreatableTopic, create_topics, list_topics};
use klamm_client_core::consumer::{ConsumedRecord, Consumer, OffsetSpec, StartAt};
use klamm_client_core::group::{Committed, GroupMetadata, commits};
use klamm_client_core::producer::{NewRecord, ProduceFault, Producer};
use klamm_client_core::{ClientFault, Cluster, properties};
use klamm_config::Properties;
use klamm_java::{JavaDouble, SplittableRandom};
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::connect;
use klamm_tool_base::command_line::exit::{Ending, Exit, Thrown};
use klamm_tool_base::exception::Exception;
use tokio::time::Instant;

use crate::console_producer::failure;
use options::{LatencyTest, PARSER};

/// Maximum time until a record arrives.
const PATIENCE: Duration = Duration::from_secs(60);
const POLL: Duration = Duration::from_millis(10);

/// What the tool prints when it ends early.
const ENDING: Ending<'_> = Ending::jopt(&PARSER).catching(Thrown::MessageAndTrace(""));

/// One run of the tool: 0 or 1.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let ended = perform(arguments, env).map(|()| 0);
    ENDING.report(ended, env)
}

fn perform(arguments: &[String], env: &mut Environment<'_>) -> Result<(), Exit> {
    let test = LatencyTest::read(arguments, env)?;
    let with = |settings: &[(&str, &str)]| {
        let settings = settings.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        let mut properties = test.properties.clone();
        properties.extend(settings);
        properties
    };
    let group_id = format!("test-group-{}", env.now_ms);
    let of_consumer = with(&[
        ("group.id", &group_id),
        ("enable.auto.commit", "false"),
        ("auto.offset.reset", "latest"),
        ("fetch.max.wait.ms", "0"),
    ]);
    let of_producer =
        with(&[("linger.ms", "0"), ("max.block.ms", &i64::MAX.to_string()), ("acks", &test.acks)]);
    let admin = connect::cluster(&test.properties, env)?;
    let consumer = consumer(&of_consumer, env)?;
    let producer = of_producer;
    connect::block_on(async {
        create_missing_topic(&admin, &test.topic, env).await?;
        let (producer, max_block_ms) = self::producer(&producer, env)?;
        let mut measured =
            Measured { test, consumer, producer, max_block_ms, random: SplittableRandom::new(0) };
        measured.begin().await?;
        let ended = measured.run(env).await;
        measured.commit(&group_id).await?;
        ended
    })?
}

fn consumer(properties: &Properties, env: &mut Environment<'_>) -> Result<Consumer, Exit> {
    let (security, properties) = connect::client_security(properties, "consumer")?;
    let mut settings =
        properties::consumer(&properties).map_err(|fault| connect::invalid_settings(&fault, "consumer"))?;
    connect::resolve_names(&mut settings.cluster, "consumer", env)?;
    Ok(Consumer::new(Cluster::with_security(settings.cluster, security), settings.consumer))
}

/// The producer, and its `max.block.ms`. Must be called on a runtime.
fn producer(properties: &Properties, env: &mut Environment<'_>) -> Result<(Producer, u128), Exit> {
    let (security, properties) = connect::client_security(properties, "producer")?;
    let mut settings =
        properties::producer(&properties).map_err(|fault| connect::invalid_settings(&fault, "producer"))?;
    connect::resolve_names(&mut settings.cluster, "producer", env)?;
    let max_block_ms = settings.producer.block_timeout.as_millis();
    Ok((Producer::start(Cluster::with_security(settings.cluster, security), settings.producer), max_block_ms))
}

async fn create_missing_topic(admin: &Cluster, name: &str, env: &mut Environment<'_>) -> Result<(), Exit> {
    let topics = list_topics(admin).await.map_err(|fault| Exception::of_fault(fault, "listTopics"))?;
    if topics.iter().any(|topic| topic.name == name) {
        return Ok(());
    }
    writeln!(
        env.out,
        "Topic \"{name}\" does not exist. Will create topic with 1 partition(s) and replication factor = 1"
    )?;
    let topic = CreatableTopic {
        name: name.to_owned(),
        num_partitions: 1,
        replication_factor: 1,
        ..CreatableTopic::default()
    };
    let created = create_topics(admin, vec![topic], false).await;
    let created = created.and_then(|topics| topics.into_values().collect::<Result<Vec<_>, ClientFault>>());
    if let Err(fault) = created {
        writeln!(env.out, "Creation of topic {name} failed")?;
        return Err(Exception::of_fault(fault, "createTopics").in_future().into());
    }
    Ok(())
}

struct Measured {
    test: LatencyTest,
    consumer: Consumer,
    producer: Producer,
    max_block_ms: u128,
    random: SplittableRandom,
}

impl Measured {
    /// Puts the consumer behind the last record of each partition.
    async fn begin(&mut self) -> Result<(), Exit> {
        let thrown = |fault| Exception::of_fault(fault, "position");
        let topic = self.consumer.cluster().topic(&self.test.topic, false).await.map_err(thrown)?;
        let end = StartAt::Spec(OffsetSpec::Latest);
        let partitions = topic.partitions.iter().map(|partition| partition.index);
        let partitions =
            partitions.map(|partition| (TopicPartition::new(self.test.topic.as_str(), partition), end));
        self.consumer.assign(partitions);
        while self.consumer.positions().values().any(Option::is_none) {
            self.consumer.poll(POLL).await.map_err(thrown)?;
        }
        Ok(())
    }

    async fn run(&mut self, env: &mut Environment<'_>) -> Result<(), Exit> {
        let mut latencies = Vec::with_capacity(self.test.records);
        for number in 0..self.test.records {
            let record = self.record();
            let sent = Instant::now();
            let delivered = async { self.producer.send(record.clone()).await?.delivered().await };
            delivered.await.map_err(|fault: ProduceFault| {
                failure::exception(fault, &self.test.topic, self.max_block_ms).in_future()
            })?;
            let records = self.consumer.poll(PATIENCE).await;
            let latency = sent.elapsed();
            let records = records.map_err(|fault| Exception::of_fault(fault, "poll"))?;
            check(&record, records.front(), records.len())
                .map_err(|text| Exception::new("java.lang.RuntimeException", text))?;
            if number % 1000 == 0 {
                writeln!(env.out, "{number}\t{}", JavaDouble(latency.as_nanos() as f64 / 1000.0 / 1000.0))?;
                env.out.flush()?;
            }
            latencies.push(latency);
        }
        let total: Duration = latencies.iter().sum();
        latencies.sort_unstable();
        let percentile = |part: f64| latencies[(part * latencies.len() as f64) as usize].as_millis();
        let average = total.as_nanos() as f64 / latencies.len() as f64 / 1000.0 / 1000.0;
        writeln!(env.out, "Avg latency: {average:.4} ms")?;
        writeln!(
            env.out,
            "Percentiles: 50th = {}, 99th = {}, 99.9th = {}",
            percentile(0.5),
            percentile(0.99),
            percentile(0.999)
        )?;
        Ok(())
    }

    fn record(&mut self) -> NewRecord {
        let LatencyTest { key_size, value_size, headers, header_key_size, header_size, .. } = self.test;
        let mut text =
            |size: usize| String::from(char::from(b'A' + self.random.below(26) as u8)).repeat(size);
        NewRecord {
            topic: self.test.topic.clone(),
            key: Some(text(key_size).into()),
            value: Some(text(value_size).into()),
            headers: (0..headers)
                .map(|_| (text(header_key_size), header_size.map(|size| Bytes::from(text(size)))))
                .collect(),
            ..NewRecord::default()
        }
    }

    /// Commits the positions, as Kafka's tool does.
    async fn commit(&self, group_id: &str) -> Result<(), Exit> {
        let positions = self.consumer.positions().into_iter();
        let offsets: BTreeMap<TopicPartition, Committed> = positions
            .filter_map(|(partition, offset)| {
                let committed = Committed { offset: offset?, leader_epoch: -1, metadata: String::new() };
                Some((partition, committed))
            })
            .collect();
        let cluster = self.consumer.cluster();
        let committed = commits::commit(cluster, GroupMetadata::outside(group_id), &offsets).await;
        committed.map_err(|fault| Exception::of_fault(fault, "commitSync"))?;
        Ok(())
    }
}

/// Checks that exactly the record that was sent has arrived.
fn check(sent: &NewRecord, read: Option<&ConsumedRecord>, count: usize) -> Result<(), String> {
    let text = |bytes: &Option<Bytes>| {
        bytes.as_ref().map_or("null".into(), |bytes| String::from_utf8_lossy(bytes).into_owned())
    };
    let Some(read) = read else {
        return Err(format!(
            "poll() timed out before finding a result (timeout:[{}ms])",
            PATIENCE.as_millis()
        ));
    };
    for (what, read, sent) in [("value", &read.value, &sent.value), ("key", &read.key, &sent.key)] {
        if read != sent {
            let read = text(read);
            let sent = text(sent);
            return Err(format!(
                "The message {what} read [{read}] did not match the message {what} sent [{sent}]"
            ));
        }
    }
    if read.headers.len() != sent.headers.len() {
        return Err("Header count mismatch between sent and received messages".to_owned());
    }
    for ((read_key, read_value), (sent_key, sent_value)) in read.headers.iter().zip(&sent.headers) {
        if *read_key != *sent_key.as_bytes() || read_value != sent_value {
            let read_key = String::from_utf8_lossy(read_key);
            let read_value = text(read_value);
            return Err(format!(
                "The message header read [{read_key}:{read_value}] did not match the message header sent \
                 [{sent_key}:{}]",
                text(sent_value)
            ));
        }
    }
    match count {
        1 => Ok(()),
        _ => Err(format!("Only one result was expected during this test. We found [{count}]")),
    }
}
