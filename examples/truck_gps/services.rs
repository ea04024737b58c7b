//! The two services: a dashboard with the positions of all trucks, and one that reports fast trucks.

use std::collections::BTreeMap;
use std::time::Duration;

use klamm_client::{Config, KafkaConsumer};
use tokio::sync::watch;
use tokio::time::Instant;

use crate::fleet::Position;
use crate::{Outcome, TOPIC};

/// Speed above which a truck is reported.
const TOO_FAST_KMH: u32 = 70;
/// Time between two updates of the dashboard.
const FRAME: Duration = Duration::from_secs(1);
/// Maximum time to wait for the last position.
const PATIENCE: Duration = Duration::from_secs(30);

/// The positions that a service has read by truck, in the order of reading.
pub type Seen = BTreeMap<String, Vec<Position>>;
/// How many positions there are in all, once that is known.
pub type All = watch::Receiver<Option<usize>>;

type Consumer = KafkaConsumer<String, String>;

fn member(config: &Config, group: &str) -> Outcome<Consumer> {
    let mut consumer =
        Consumer::new(&config.clone().set("group.id", group).set("auto.offset.reset", "earliest"))?;
    consumer.subscribe([TOPIC])?;
    Ok(consumer)
}

/// The positions that one consumer has read since the last call.
async fn read(consumer: &mut Consumer) -> Outcome<Vec<Position>> {
    let records = consumer.poll(Duration::from_millis(100)).await?;
    Ok(records.into_iter().filter_map(|record| Position::from_record(record.key?, &record.value?)).collect())
}

/// Whether the service has read all positions.
fn is_done(seen: &Seen, all: &All, started: Instant) -> bool {
    let count: usize = seen.values().map(Vec::len).sum();
    all.borrow().is_some_and(|all| count >= all) || started.elapsed() > PATIENCE
}

/// Two consumers that share the partitions, and one list of all trucks.
pub async fn dashboard(config: Config, started: Instant, all: All) -> Outcome<Seen> {
    let mut consumers = [member(&config, "dashboard")?, member(&config, "dashboard")?];
    let (mut seen, mut next_frame) = (Seen::new(), started + FRAME);
    while !is_done(&seen, &all, started) {
        let [first, second] = &mut consumers;
        let (first, second) = tokio::join!(read(first), read(second));
        for position in first?.into_iter().chain(second?) {
            seen.entry(position.truck.clone()).or_default().push(position);
        }
        if Instant::now() >= next_frame {
            next_frame += FRAME;
            draw(&seen, &consumers, started);
        }
    }
    for consumer in consumers {
        consumer.close().await?;
    }
    Ok(seen)
}

fn draw(seen: &Seen, consumers: &[Consumer], started: Instant) {
    let at = started.elapsed().as_secs_f64();
    let shares: Vec<String> = consumers.iter().map(partitions).collect();
    println!("{at:5.1} s  dashboard      partitions {}", shares.join(" and "));
    let last = seen.values().filter_map(|positions| positions.last());
    let shown: Vec<String> = last
        .map(|p| format!("{} {:.2},{:.2} {:2} km/h", p.truck, p.latitude, p.longitude, p.speed_kmh))
        .collect();
    for row in shown.chunks(3) {
        println!("                        {}", row.join("   "));
    }
}

fn partitions(consumer: &Consumer) -> String {
    let partitions = consumer.assignment();
    let partitions: Vec<String> = partitions.iter().map(|at| at.partition.to_string()).collect();
    if partitions.is_empty() { "none yet".to_owned() } else { partitions.join("+") }
}

/// One consumer that reads all positions, and prints a line when a truck becomes too fast.
pub async fn notifications(config: Config, started: Instant, all: All) -> Outcome<Seen> {
    let mut consumer = member(&config, "notifications")?;
    let mut seen = Seen::new();
    while !is_done(&seen, &all, started) {
        for position in read(&mut consumer).await? {
            let of_truck = seen.entry(position.truck.clone()).or_default();
            let was_fast = of_truck.last().is_some_and(|before| before.speed_kmh > TOO_FAST_KMH);
            if position.speed_kmh > TOO_FAST_KMH && !was_fast {
                let at = started.elapsed().as_secs_f64();
                println!("{at:5.1} s  notifications  {} drives {} km/h", position.truck, position.speed_kmh);
            }
            of_truck.push(position);
        }
    }
    consumer.close().await?;
    Ok(seen)
}
