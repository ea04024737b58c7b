//! Kafka Connect, in three targets. No part starts a connector or opens a socket.
//!
//! - `connect`: `worker` has its topics, group and API, `offsets` those of sources, `connectors` what the smaller ones read
//! - `converters`: `json` also has headers and the simple converters; `avro`; `transforms`
//! - `postgres`: `messages` has the protocol, `changes` replication and snapshots, `values` the texts of columns

mod avro;
mod changes;
mod connectors;
mod json;
mod messages;
mod offsets;
mod transforms;
mod values;
mod worker;

use klamm_connect_api::{Properties, Setting, Settings};

use crate::Target;
use crate::parts::{self, Part};

pub const TARGET: Target = Target {
    name: "connect",
    meaning: "the topics, the group and the API of Connect's workers; what its smaller connectors read",
    run: |input| parts::run(PARTS, input),
    seeds: || parts::seeds(PARTS),
};

pub const PARTS: &[Part] = &[
    worker::GROUP,
    worker::CONFIGS,
    worker::STATUSES,
    worker::REQUESTS,
    offsets::FILE,
    offsets::RECORDS,
    connectors::EVENTS,
    connectors::LINES,
    connectors::BULK,
    connectors::MIRROR,
    connectors::OBJECTS,
];

pub const CONVERTERS_TARGET: Target = Target {
    name: "converters",
    meaning: "records in JSON and Avro, and headers; transforms with their settings",
    run: |input| parts::run(CONVERTERS_PARTS, input),
    seeds: || parts::seeds(CONVERTERS_PARTS),
};

pub const CONVERTERS_PARTS: &[Part] =
    &[json::JSON, json::HEADERS, json::SIMPLE, avro::AVRO, transforms::TRANSFORMS, transforms::PATHS];

pub const POSTGRES_TARGET: Target = Target {
    name: "postgres",
    meaning: "PostgreSQL's messages and logins, pgoutput, rows of COPY, and the texts of values",
    run: |input| parts::run(POSTGRES_PARTS, input),
    seeds: || parts::seeds(POSTGRES_PARTS),
};

pub const POSTGRES_PARTS: &[Part] = &[
    messages::MESSAGES,
    messages::LOGIN,
    messages::SINK_SETTINGS,
    changes::REPLICATION,
    changes::SNAPSHOT,
    changes::ESCAPES,
    changes::SOURCE_SETTINGS,
    values::COLUMNS,
    values::ARRAYS,
];

/// Settings from lines of `name=value`; `None` if the table refuses them.
fn settings(table: &[Setting], lines: &str) -> Option<Settings> {
    let pairs = lines.lines().filter_map(|line| line.split_once('='));
    let properties: Properties = pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    Settings::new(table, properties).ok()
}

/// The lines of a recording in `crates/connect`.
fn recorded(path: &str) -> Vec<serde_json::Value> {
    let file = crate::seeds::files::read(&format!("crates/connect/{path}"));
    let lines = serde_json::Deserializer::from_slice(&file).into_iter();
    lines.map(|line| line.expect("lines of JSON")).collect()
}
