//! Computes the speed of each truck in windows of five seconds, and raises an alert when its average is above the limit.
//!
//!     cargo run -p klamm-streams --example trucks -- localhost:9092 [SETTING=VALUE]...
//!
//! It creates its topics, and simulates six trucks that send their positions to `truck_gps` as JSON, with the truck as the key.
//! The results are printed, and written to `truck_speeds` and `truck_alerts`. Ctrl-C ends it; the next start continues the open
//! windows.

use std::time::Duration;

use klamm_client::admin::NewTopic;
use klamm_client::{Admin, ErrorKind, KafkaProducer, ProducerRecord};
use klamm_streams::{
    BoxError, Builder, Config, Data, Json, Standard, Streams, Topic, Topology, Windowed, Windows,
};
use serde::{Deserialize, Serialize};

const POSITIONS: Topic<String, Position> = Topic::new("truck_gps");
const SPEEDS: Topic<Windowed<String>, Speed> = Topic::new("truck_speeds");
const ALERTS: Topic<String, Alert> = Topic::new("truck_alerts");

/// A position that arrives up to a second after its window has ended still counts.
const WINDOWS: Windows = Windows::tumbling(Duration::from_secs(5)).grace(Duration::from_secs(1));
const LIMIT_KMH: i64 = 80;

const TRUCKS: i32 = 6;
/// Time between two positions of a truck.
const PACE: Duration = Duration::from_millis(100);

#[derive(Clone, Serialize, Deserialize)]
struct Position {
    truck: String,
    number: i32,
    latitude: f64,
    longitude: f64,
    speed_kmh: i32,
}

/// The speeds of one truck in one window.
#[derive(Clone, Default, Serialize, Deserialize)]
struct Speed {
    positions: i64,
    sum_kmh: i64,
    max_kmh: i32,
}

#[derive(Clone, Serialize, Deserialize)]
struct Alert {
    since_ms: i64,
    average_kmh: i64,
}

impl Data for Position {
    type Format = Json;
}

impl Data for Speed {
    type Format = Json;
}

impl Data for Alert {
    type Format = Json;
}

impl Speed {
    fn add(&mut self, position: Position) {
        self.positions += 1;
        self.sum_kmh += i64::from(position.speed_kmh);
        self.max_kmh = self.max_kmh.max(position.speed_kmh);
    }

    fn average_kmh(&self) -> i64 {
        self.sum_kmh / self.positions
    }
}

fn topology() -> klamm_streams::Result<Topology> {
    let app = Builder::new();
    let speeds = app
        .stream(&POSITIONS)
        .window(WINDOWS)
        .final_results()
        .late_records(|late| {
            late.for_each(|truck, position| println!("{truck}: position {} is late", position.number))
        })
        .aggregate("speeds", Speed::default, Speed::add)
        .updates();
    speeds.clone().inspect(print_speed).to(&SPEEDS);
    speeds
        .filter(|speed| speed.average_kmh() > LIMIT_KMH)
        .map_entry(|window, speed| {
            (window.key, Alert { since_ms: window.start_ms, average_kmh: speed.average_kmh() })
        })
        .inspect(|truck, alert| println!("          ALERT: {truck} drives {} km/h", alert.average_kmh))
        .to(&ALERTS);
    app.build()
}

/// The time is the window's start in UTC.
fn print_speed(window: &Windowed<String>, speed: &Speed) {
    let seconds = window.start_ms / 1000;
    let time = format!("{:02}:{:02}:{:02}", seconds / 3600 % 24, seconds / 60 % 60, seconds % 60);
    let (truck, average, Speed { positions, max_kmh, .. }) = (&window.key, speed.average_kmh(), speed);
    println!("{time}  {truck}  average {average:>2} km/h, at most {max_kmh:>2} km/h, {positions} positions");
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), BoxError> {
    let mut arguments = std::env::args().skip(1);
    let cluster = Config::new(arguments.next().unwrap_or_else(|| "localhost:9092".to_owned()));
    let mut config = cluster.clone().set("application.id", "trucks");
    for setting in arguments {
        let (name, value) = setting.split_once('=').ok_or(format!("{setting} is not SETTING=VALUE"))?;
        config = config.set(name, value);
    }
    create_topics(&cluster).await?;

    let streams = Streams::start(topology()?, &config).await?;
    println!("{TRUCKS} trucks are driving. A window's result appears a second after its end; Ctrl-C stops.");
    let outcome = tokio::select! {
        outcome = drive(&cluster) => outcome,
        signal = tokio::signal::ctrl_c() => signal.map_err(BoxError::from),
        () = streams.stopped() => Ok(()),
    };
    streams.close().await?;
    outcome
}

async fn create_topics(cluster: &Config) -> Result<(), BoxError> {
    let admin = Admin::new(cluster)?;
    for name in [POSITIONS.name(), SPEEDS.name(), ALERTS.name()] {
        match admin.create_topic(NewTopic::new(name).partitions(3)).await {
            Err(error) if error.kind() != ErrorKind::AlreadyExists => return Err(error.into()),
            _ => {}
        }
    }
    Ok(())
}

/// Sends positions until one cannot be written. Each truck drives east, and is too fast for a part of every 40 seconds.
async fn drive(cluster: &Config) -> Result<(), BoxError> {
    let producer = KafkaProducer::<str, Position>::with_serializers(cluster, Standard, Json)?;
    let topic = POSITIONS;
    let start = |id: i32| Position {
        truck: format!("lorry-{id}"),
        number: 0,
        latitude: 47.0 + f64::from(id) / 4.0,
        longitude: 9.0,
        speed_kmh: 0,
    };
    let (mut fleet, mut ticks) = ((1..=TRUCKS).map(start).collect::<Vec<_>>(), tokio::time::interval(PACE));
    loop {
        ticks.tick().await;
        let mut deliveries = Vec::new();
        for (position, id) in fleet.iter_mut().zip(1..) {
            position.number += 1;
            let turns = f64::from(position.number) / 400.0 + f64::from(id) / f64::from(TRUCKS);
            position.speed_kmh = (65.0 + 25.0 * (turns * std::f64::consts::TAU).sin()) as i32;
            // A degree of longitude has about 75 km here.
            position.longitude += f64::from(position.speed_kmh) * PACE.as_secs_f64() / 3600.0 / 75.0;
            let record = ProducerRecord::new(topic.name()).key(&position.truck).value(&*position);
            deliveries.push(producer.enqueue(record).await?);
        }
        for delivery in deliveries {
            delivery.await?;
        }
    }
}
