//! A job queue with failing jobs, back-off and dead letters.
//!
//!     cargo example job_queue
//!     cargo example job_queue -- --bootstrap-server localhost:9092
//!
//! Three workers share one partition of mails. They accept a mail that is sent, release one whose server is down, and reject
//! one without a valid address. The broker delivers a released mail again after a pause that doubles each time. Rejected
//! mails, and those that fail four times, go to the topic `dlq.mails`. Only the pause needs Klamm; the rest works with Kafka 4.4.

#[expect(dead_code, reason = "this example needs no registry")]
#[path = "../truck_gps/broker.rs"]
mod broker;
mod worker;

use std::collections::BTreeMap;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use klamm_client::admin::{ConfigChanges, ConfigResource, NewTopic};
use klamm_client::{
    Acknowledgement, Admin, Config, KafkaConsumer, KafkaProducer, ProducerRecord, TopicPartition,
};
use tokio::sync::{mpsc, watch};

use broker::Broker;
use worker::{Attempt, GROUP, TOPIC};

const DEAD_LETTERS: &str = "dlq.mails";
const WORKERS: usize = 3;
const DELIVERY_LIMIT: u16 = 4;
const BACKOFF: Duration = Duration::from_millis(250);
/// Maximum time for the whole run.
const PATIENCE: Duration = Duration::from_secs(120);

/// The addresses, each with the number of attempts that it should take, and whether it should end as a dead letter.
const MAILS: [(&str, u16, bool); 8] = [
    ("ada@example.org", 1, false),
    ("bob@busy.example", 3, false),
    ("cleo@example.org", 1, false),
    ("dan@down.example", DELIVERY_LIMIT, true),
    ("eve.example.org", 1, true),
    ("finn@example.org", 1, false),
    ("gus@busy.example", 3, false),
    ("hana@example.org", 1, false),
];

/// An error ends the example with its message.
pub type Outcome<T> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    let ran = async {
        let broker = Broker::of_arguments("job_queue")?;
        tokio::time::timeout(PATIENCE, run(Config::new(broker.address()))).await?
    };
    match ran.await {
        Ok(()) => ExitCode::SUCCESS,
        Err(fault) => {
            eprintln!("job_queue: {fault}");
            ExitCode::FAILURE
        }
    }
}

async fn run(config: Config) -> Outcome<()> {
    create_queue(&config).await?;
    let producer = KafkaProducer::<(), str>::new(&config)?;
    for (address, ..) in MAILS {
        producer.enqueue(ProducerRecord::new(TOPIC).value(address)).await?;
    }
    producer.close().await?;

    let (reports, attempts) = mpsc::unbounded_channel();
    let (stop, stopping) = watch::channel(());
    let mut workers = tokio::task::JoinSet::new();
    for number in 1..=WORKERS {
        workers.spawn(worker::work(number, config.clone(), reports.clone(), stopping.clone()));
    }
    tokio::select! {
        followed = follow(attempts) => followed?,
        Some(ended) = workers.join_next() => ended??,
    }
    stop.send(())?;
    while let Some(ended) = workers.join_next().await {
        ended??;
    }
    show_dead_letters(&config).await
}

/// The queue is a topic. Its behaviour is in the settings of the group.
async fn create_queue(config: &Config) -> Outcome<()> {
    let admin = Admin::new(config)?;
    admin.create_topic(NewTopic::new(TOPIC).partitions(1)).await?;
    let dead_letters =
        NewTopic::new(DEAD_LETTERS).partitions(1).config("errors.deadletterqueue.group.enable", true);
    admin.create_topic(dead_letters).await?;
    let settings = ConfigChanges::new()
        .set("share.auto.offset.reset", "earliest")
        .set("share.delivery.count.limit", DELIVERY_LIMIT)
        .set("klamm.share.retry.backoff.ms", BACKOFF.as_millis())
        .set("errors.deadletterqueue.topic.name", DEAD_LETTERS)
        .set("errors.deadletterqueue.copy.record.enable", true);
    Ok(admin.alter_configs(&ConfigResource::Group(GROUP.to_owned()), settings).await?)
}

/// Prints the attempts until each mail has had its last one, and checks the pauses between them.
async fn follow(mut attempts: mpsc::UnboundedReceiver<Attempt>) -> Outcome<()> {
    let mut previous = BTreeMap::<String, Instant>::new();
    let mut left = MAILS.len();
    println!("{:<20}{:>8}{:>8}{:>10}  result", "mail", "worker", "attempt", "waited");
    while left > 0 {
        let Attempt { address, worker, number, time, result } =
            attempts.recv().await.ok_or("the workers have ended")?;
        let waited = previous.insert(address.clone(), time).map(|earlier| time - earlier);
        let waited_text = waited.map_or("-".to_owned(), |waited| format!("{} ms", waited.as_millis()));
        println!("{address:<20}{worker:>8}{number:>8}{waited_text:>10}  {result:?}");
        // The broker's clock counts whole milliseconds.
        if waited.is_some_and(|waited| waited + Duration::from_millis(2) < BACKOFF * (1 << (number - 2))) {
            return Err(format!("{address} was delivered again too early").into());
        }
        if result != Acknowledgement::Release || number == DELIVERY_LIMIT {
            left -= 1;
            if !MAILS.iter().any(|mail| (mail.0, mail.1) == (&address, number)) {
                return Err(format!("{address} has taken {number} attempts").into());
            }
        }
    }
    Ok(())
}

async fn show_dead_letters(config: &Config) -> Outcome<()> {
    let mut consumer =
        KafkaConsumer::<Vec<u8>, String>::new(&config.clone().set("auto.offset.reset", "earliest"))?;
    consumer.assign([TopicPartition::new(DEAD_LETTERS, 0)])?;
    let mut expected: Vec<&str> = MAILS.iter().filter(|mail| mail.2).map(|mail| mail.0).collect();
    println!("\nDead letters in {DEAD_LETTERS}:");
    while !expected.is_empty() {
        let letter = consumer.recv().await?;
        let header = |name: &str| {
            String::from_utf8_lossy(letter.header(&format!("__dlq.errors.{name}")).unwrap_or_default())
        };
        let address = letter.value.as_deref().unwrap_or_default();
        println!(
            "{address:<20}offset {}, deliveries {}: {}",
            header("offset"),
            header("delivery.count"),
            header("message")
        );
        let index = expected
            .iter()
            .position(|it| *it == address)
            .ok_or_else(|| format!("{address} is a dead letter"))?;
        expected.remove(index);
    }
    Ok(consumer.close().await?)
}
