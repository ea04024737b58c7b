//! From positions to speeds in windows, and alerts.

use std::time::Duration;

use klamm_streams::registry::{AvroDeserializer, AvroSerializer, Schema};
use klamm_streams::{Builder, Data, Json, Topic, Topology, Windows};
use serde::{Deserialize, Serialize};

use crate::position::{Clients, Position, SCHEMA};
use crate::{Outcome, TOPIC};

const POSITIONS: Topic<String, Position> = Topic::new(TOPIC);
pub const SPEEDS: Topic<String, Report> = Topic::new("truck_speeds");
pub const ALERTS: Topic<String, Report> = Topic::new("truck_alerts");

pub const LIMIT_KMH: u64 = 65;
/// A position that arrives up to half a second after its window has ended still counts.
const WINDOWS: Windows = Windows::tumbling(Duration::from_secs(2)).grace(Duration::from_millis(500));

/// The state of one truck in one window.
#[derive(Clone, Default, Serialize, Deserialize)]
struct Speeds {
    positions: u64,
    sum_kmh: u64,
    max_kmh: u64,
}

/// The result of one truck in one window.
#[derive(Clone, Serialize, Deserialize)]
pub struct Report {
    pub truck: String,
    pub start_ms: i64,
    pub positions: u64,
    pub average_kmh: u64,
    pub max_kmh: u64,
}

impl Data for Position {
    type Format = Json;
}

impl Data for Speeds {
    type Format = Json;
}

impl Data for Report {
    type Format = Json;
}

impl Speeds {
    fn add(&mut self, position: Position) {
        let kmh = u64::from(position.speed_kmh.unsigned_abs());
        self.positions += 1;
        self.sum_kmh += kmh;
        self.max_kmh = self.max_kmh.max(kmh);
    }
}

pub fn build(clients: &Clients) -> Outcome<Topology> {
    let mut app = Builder::new();
    if let Some(url) = &clients.registry {
        let config = clients.config.clone().set("schema.registry.url", url);
        let reader = AvroDeserializer::with_reader_schema(&config, Schema::avro(SCHEMA))?;
        app = app.format::<Position>(AvroSerializer::new(&config, Schema::avro(SCHEMA))?, reader);
    }
    let reports = app
        .stream(&POSITIONS)
        .window(WINDOWS)
        .final_results()
        .aggregate("speeds", Speeds::default, Speeds::add)
        .updates()
        .map_entry(|window, Speeds { positions, sum_kmh, max_kmh }| {
            let truck = window.key.clone();
            let start_ms = window.start_ms;
            (window.key, Report { truck, start_ms, positions, average_kmh: sum_kmh / positions, max_kmh })
        });
    reports.clone().to(&SPEEDS);
    reports.filter(|report| report.average_kmh > LIMIT_KMH).to(&ALERTS);
    // Without this, the last windows would stay open until the trucks drive again.
    Ok(app.build()?.close_when_idle(Duration::from_secs(2)))
}
