//! The trucks: each drives and sends its position.

use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use klamm_client::ProducerRecord;
use tokio::time::{Instant, MissedTickBehavior};

use crate::position::{Clients, Position};
use crate::{Outcome, TOPIC};

pub const TRUCKS: usize = 6;
/// Time between two positions of a truck.
pub const PACE: Duration = Duration::from_millis(100);

/// A sent position, and its partition.
pub struct Sent {
    pub truck: String,
    pub partition: i32,
}

/// Runs all trucks for some time; returns when every position is acknowledged.
pub async fn drive(clients: &Clients, time: Duration) -> Outcome<Vec<Sent>> {
    let producer = clients.producer()?;
    let mut trucks: Vec<Truck> = (1..=TRUCKS).map(Truck::new).collect();
    let mut ticks = tokio::time::interval(PACE);
    let end = Instant::now() + time;
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut on_their_way = Vec::new();
    while Instant::now() < end {
        ticks.tick().await;
        for truck in &mut trucks {
            let position = truck.drive();
            let delivery =
                producer.enqueue(ProducerRecord::new(TOPIC).key(&position.truck).value(&position)).await?;
            on_their_way.push((position.truck, delivery));
        }
    }
    let mut sent = Vec::new();
    for (truck, delivery) in on_their_way {
        sent.push(Sent { truck, partition: delivery.await?.partition });
    }
    Ok(sent)
}

struct Truck {
    position: Position,
    /// The direction, in radians.
    heading: f64,
}

impl Truck {
    fn new(id: usize) -> Truck {
        let position = Position {
            truck: format!("lorry-{id}"),
            number: 0,
            latitude: 47.0 + random() * 2.0,
            longitude: 9.0 + random() * 4.0,
            speed_kmh: 60,
        };
        Truck { position, heading: random() * std::f64::consts::TAU }
    }

    /// Drives for a moment; the simulated time runs a thousand times faster than the clock.
    fn drive(&mut self) -> Position {
        let Position { number, latitude, longitude, speed_kmh, .. } = &mut self.position;
        *number += 1;
        *speed_kmh = (*speed_kmh + (random() * 9.0) as i32 - 4).clamp(0, 99);
        self.heading += (random() - 0.5) / 4.0;
        let degrees = f64::from(*speed_kmh) * PACE.as_secs_f64() * 1000.0 / 3600.0 / 111.0;
        *latitude += degrees * self.heading.sin();
        *longitude += degrees * self.heading.cos();
        self.position.clone()
    }
}

/// Between 0 and 1.
fn random() -> f64 {
    (RandomState::new().hash_one(()) >> 11) as f64 / (1u64 << 53) as f64
}
