//! Counts words with `klamm-streams`.
//!
//!     cargo example word_count
//!     cargo example word_count -- --bootstrap-server localhost:9092
//!
//! The application reads the topic `lines`, and writes each new count to `word-counts`. The example sends three lines and then
//! those that you type, and prints the counts that change.

#[expect(dead_code, reason = "this example needs no registry")]
#[path = "../truck_gps/broker.rs"]
mod broker;

use std::collections::BTreeMap;
use std::process::ExitCode;

use klamm_client::admin::NewTopic;
use klamm_client::{Admin, KafkaConsumer, KafkaProducer, ProducerRecord, TopicPartition};
use klamm_streams::{BoxError, Builder, Config, Streams, Topic, Topology};

use broker::Broker;

const LINES: Topic<(), String> = Topic::new("lines");
const COUNTS: Topic<String, i64> = Topic::new("word-counts");
const PARTITIONS: i32 = 3;

/// An error ends the example with its message.
pub type Outcome<T> = Result<T, BoxError>;

fn topology() -> klamm_streams::Result<Topology> {
    let app = Builder::new();
    app.stream(&LINES)
        .flat_map(|line| line.split_whitespace().map(str::to_lowercase).collect::<Vec<_>>())
        .key_by(|word| word.clone())
        .count("counts")
        .to(&COUNTS);
    app.build()
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    match run().await {
        Ok(()) => ExitCode::SUCCESS,
        Err(fault) => {
            eprintln!("word_count: {fault}");
            ExitCode::FAILURE
        }
    }
}

async fn run() -> Outcome<()> {
    let broker = Broker::of_arguments("word_count")?;
    let cluster = Config::new(broker.address());
    let state = tempfile::tempdir()?;
    let admin = Admin::new(&cluster)?;
    admin.create_topic(NewTopic::new(LINES.name()).partitions(PARTITIONS)).await?;
    admin.create_topic(NewTopic::new(COUNTS.name()).partitions(PARTITIONS)).await?;

    let config = cluster
        .clone()
        .set("application.id", "wordcount")
        .set("processing.guarantee", "exactly_once_v2")
        .set("state.dir", state.path().display());
    let streams = Streams::start(topology()?, &config).await?;
    let outcome = tokio::select! {
        outcome = converse(&cluster) => outcome,
        () = streams.stopped() => Ok(()),
    };
    streams.close().await?;
    outcome
}

async fn converse(cluster: &Config) -> Outcome<()> {
    let mut conversation = Conversation::new(cluster)?;
    for line in ["All streams lead to Kafka", "Hello Kafka streams", "Hello Klamm"] {
        println!("{line}");
        conversation.count(line).await?;
    }
    println!("Type more lines; Ctrl-D ends the example.");
    // The application has threads of its own, so this one may block.
    for line in std::io::stdin().lines() {
        conversation.count(&line?).await?;
    }
    Ok(())
}

/// An ordinary producer of the input, and an ordinary consumer of the results.
struct Conversation {
    producer: KafkaProducer<(), str>,
    consumer: KafkaConsumer<String, i64>,
    counts: BTreeMap<String, i64>,
}

impl Conversation {
    fn new(cluster: &Config) -> Outcome<Conversation> {
        let reading =
            cluster.clone().set("auto.offset.reset", "earliest").set("isolation.level", "read_committed");
        let mut consumer = KafkaConsumer::new(&reading)?;
        consumer.assign((0..PARTITIONS).map(|index| TopicPartition::new(COUNTS.name(), index)))?;
        Ok(Conversation { producer: KafkaProducer::new(cluster)?, consumer, counts: BTreeMap::new() })
    }

    /// Sends a line, and prints new counts until they include all its words.
    async fn count(&mut self, line: &str) -> Outcome<()> {
        self.producer.enqueue(ProducerRecord::new(LINES.name()).value(line)).await?.await?;
        let mut missing = i64::try_from(line.split_whitespace().count())?;
        while missing > 0 {
            let record = self.consumer.recv().await?;
            let (word, count) = record.key.zip(record.value).ok_or("a count without key or value")?;
            println!("{count:>6} {word}");
            missing -= count - self.counts.insert(word, count).unwrap_or(0);
        }
        Ok(())
    }
}
