//! A fleet of trucks sends its positions, and two services read them.
//!
//!     cargo example truck_gps
//!     cargo example truck_gps -- --bootstrap-server localhost:9092 --schema-registry http://localhost:8081
//!
//! Every truck sends its positions to the topic `truck_gps` with its id as the key, so that all positions of a truck
//! are in one partition, in their order. A dashboard and a notification service each read all of them, because each
//! is a group of its own; the two consumers of the dashboard share the partitions between them.
//!
//! Without `--bootstrap-server` the example starts its own broker: `klamm dev --ephemeral` on a free port. The
//! positions are Avro records with the schema `position.avsc`, and that broker refuses others. With a broker that is given
//! without `--schema-registry`, they are JSON.

#[expect(dead_code, reason = "this example has more options than the others")]
mod broker;
mod fleet;
mod position;
mod screen;
mod services;
mod summary;

use std::process::ExitCode;
use std::time::Duration;

use klamm_client::admin::NewTopic;
use klamm_client::{Admin, Config};
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;

use broker::Broker;
use position::Clients;
use summary::Summary;

const TOPIC: &str = "truck_gps";
const PARTITIONS: i32 = 3;

/// An error ends the example with its message.
pub type Outcome<T> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    match run().await {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(fault) => {
            eprintln!("truck_gps: {fault}");
            ExitCode::FAILURE
        }
    }
}

/// True if both services have read all positions.
async fn run() -> Outcome<bool> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let (broker, registry) = match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        [] => (Broker::start()?, None),
        ["--bootstrap-server", server] => (Broker::elsewhere(server.to_owned()), None),
        ["--bootstrap-server", server, "--schema-registry", url]
        | ["--schema-registry", url, "--bootstrap-server", server] => {
            (Broker::elsewhere(server.to_owned()), Some(url))
        }
        _ => return Err("usage: truck_gps [--bootstrap-server HOST:PORT [--schema-registry URL]]".into()),
    };
    let registry = registry.or(broker.registry()).map(str::to_owned);
    let clients = Clients { config: Config::new(broker.address()), registry };
    let mut topic = NewTopic::new(TOPIC).partitions(PARTITIONS);
    if broker.registry().is_some() {
        topic = topic.config("confluent.value.schema.validation", true);
    }
    Admin::new(&clients.config)?.create_topic(topic).await?;
    introduce(&broker, &clients);
    drive_and_read(clients).await
}

async fn drive_and_read(clients: Clients) -> Outcome<bool> {
    let started = Instant::now();
    // Sends the services the total number of positions when the fleet is back.
    let (fleet_is_back, all) = watch::channel(None);
    let (screen, updates) = mpsc::unbounded_channel();
    let shown = tokio::spawn(screen::show(updates, started));
    let dashboard = tokio::spawn(services::dashboard(clients.clone(), screen.clone(), started, all.clone()));
    let notifications = tokio::spawn(services::notifications(clients.clone(), screen, started, all));
    // What is sent before a group has begun is not lost: its first members start at the earliest offset.
    let sent = fleet::drive(&clients, Duration::from_secs(6)).await?;
    fleet_is_back.send_replace(Some(sent.len()));

    let summary = Summary { sent, dashboard: dashboard.await??, notifications: notifications.await?? };
    shown.await?;
    print!("{summary}");
    Ok(summary.is_complete())
}

fn introduce(broker: &Broker, clients: &Clients) {
    println!();
    println!("  broker         {}", broker.address());
    println!("  topic          {TOPIC}, {PARTITIONS} partitions, the truck's id is the key");
    match &clients.registry {
        Some(url) => println!("  records        Avro, with the subject {TOPIC}-value in {url}"),
        None => println!("  records        JSON; with --schema-registry they are Avro"),
    }
    println!("  fleet          {} trucks, a position every {:?} each", fleet::TRUCKS, fleet::PACE);
    println!("  dashboard      a group of 2 consumers that share the partitions");
    println!("  notifications  a group of 1 consumer that reads them all");
    println!();
}
