//! Computes the speed of each truck in windows with `klamm-streams`, and raises an alert when its average is too high.
//!
//!     cargo example truck_speeds
//!     cargo example truck_speeds -- --bootstrap-server localhost:9092
//!
//! The fleet of `truck_gps` drives for eight seconds. The application of [`topology`] reads its positions, and writes the topics
//! `truck_speeds` and `truck_alerts`, which the example prints. The positions are Avro records if the example has started the
//! broker, and JSON otherwise.

#[path = "../truck_gps/broker.rs"]
mod broker;
#[expect(dead_code, reason = "this example only counts the positions")]
#[path = "../truck_gps/fleet.rs"]
mod fleet;
#[expect(dead_code, reason = "the application reads the positions, not a consumer")]
#[path = "../truck_gps/position.rs"]
mod position;
mod topology;

use std::process::ExitCode;
use std::time::Duration;

use klamm_client::admin::NewTopic;
use klamm_client::{Admin, KafkaConsumer, TopicPartition};
use klamm_streams::{BoxError, Config, Json, Standard, Streams};

use broker::Broker;
use position::Clients;
use topology::{ALERTS, LIMIT_KMH, Report, SPEEDS};

const TOPIC: &str = "truck_gps";
const PARTITIONS: i32 = 3;
const DRIVE: Duration = Duration::from_secs(8);

/// An error ends the example with its message.
pub type Outcome<T> = Result<T, BoxError>;

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    match run().await {
        Ok(()) => ExitCode::SUCCESS,
        Err(fault) => {
            eprintln!("truck_speeds: {fault}");
            ExitCode::FAILURE
        }
    }
}

async fn run() -> Outcome<()> {
    let broker = Broker::of_arguments("truck_speeds")?;
    let state = tempfile::tempdir()?;
    let clients =
        Clients { config: Config::new(broker.address()), registry: broker.registry().map(str::to_owned) };
    let admin = Admin::new(&clients.config)?;
    for name in [TOPIC, SPEEDS.name(), ALERTS.name()] {
        admin.create_topic(NewTopic::new(name).partitions(PARTITIONS)).await?;
    }
    let config = clients
        .config
        .clone()
        .set("application.id", "trucks")
        .set("processing.guarantee", "exactly_once_v2")
        .set("state.dir", state.path().display());
    let streams = Streams::start(topology::build(&clients)?, &config).await?;
    let outcome = tokio::select! {
        outcome = drive_and_print(&clients, &streams) => outcome,
        () = streams.stopped() => Ok(()),
    };
    streams.close().await?;
    outcome
}

/// Ends when each position is in a printed window or was late, and each alert is printed.
async fn drive_and_print(clients: &Clients, streams: &Streams) -> Outcome<()> {
    streams.running().await;
    println!("{} trucks are driving; the limit is {LIMIT_KMH} km/h.\n", fleet::TRUCKS);
    let mut consumer = consumer(&clients.config)?;
    let mut printed = Printed::default();
    let printing = async {
        loop {
            printed.next(&mut consumer).await?;
        }
    };
    let sent = tokio::select! {
        sent = fleet::drive(clients, DRIVE) => sent?.len() as u64,
        failed = printing => return failed,
    };
    while printed.positions + streams.statistics().records.late < sent || printed.alerts < printed.too_fast {
        printed.next(&mut consumer).await?;
    }
    println!(
        "\n{sent} positions were sent, {} are in windows; {} alerts.",
        printed.positions, printed.alerts
    );
    Ok(())
}

fn consumer(cluster: &Config) -> Outcome<KafkaConsumer<(), Report>> {
    let config =
        cluster.clone().set("auto.offset.reset", "earliest").set("isolation.level", "read_committed");
    let mut consumer = KafkaConsumer::with_deserializers(&config, Standard, Json)?;
    let both = |index| [TopicPartition::new(SPEEDS.name(), index), TopicPartition::new(ALERTS.name(), index)];
    consumer.assign((0..PARTITIONS).flat_map(both))?;
    Ok(consumer)
}

#[derive(Default)]
struct Printed {
    positions: u64,
    /// Windows with an average above the limit.
    too_fast: u64,
    alerts: u64,
}

impl Printed {
    /// Prints the results that arrive within a moment. Times are in UTC.
    async fn next(&mut self, consumer: &mut KafkaConsumer<(), Report>) -> Outcome<()> {
        for record in consumer.poll(Duration::from_millis(200)).await? {
            let is_alert = *record.partition.topic == *ALERTS.name();
            let Report { truck, start_ms, positions, average_kmh, max_kmh } =
                record.value.ok_or("no report")?;
            let seconds = start_ms / 1000;
            print!("{:02}:{:02}:{:02}  {truck}  ", seconds / 3600 % 24, seconds / 60 % 60, seconds % 60);
            if is_alert {
                println!("ALERT: {} km/h too fast", average_kmh - LIMIT_KMH);
                self.alerts += 1;
            } else {
                println!(
                    "average {average_kmh:>2} km/h, at most {max_kmh:>2} km/h, {positions:>2} positions"
                );
                self.positions += positions;
                self.too_fast += u64::from(average_kmh > LIMIT_KMH);
            }
        }
        Ok(())
    }
}
