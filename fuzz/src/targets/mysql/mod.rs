//! What MySQL and MariaDB send to the connectors. No part opens a socket.
//!
//! - `packets`: the protocol and its logins
//! - `binlog`: events and GTIDs; `rows`: row images, cells of snapshots, and JSON columns
//! - `ddl`: the statements that define tables

mod binlog;
mod ddl;
mod packets;
mod rows;

use serde_json::Value as Json;

use crate::Target;
use crate::parts::{self, Part};

pub const TARGET: Target = Target {
    name: "mysql",
    meaning: "MySQL's packets and logins, events and rows of the binary log, JSON columns, GTIDs and DDL",
    run: |input| parts::run(PARTS, input),
    seeds: || parts::seeds(PARTS),
};

pub const PARTS: &[Part] = &[
    packets::STREAM,
    packets::RESULTS,
    packets::LOGIN,
    binlog::EVENTS,
    binlog::GTIDS,
    rows::IMAGES,
    rows::CELLS,
    rows::DOCUMENTS,
    ddl::STATEMENTS,
];

/// What the servers have sent in the connector's scenarios, each with whether it is from MariaDB. A line is an object
/// whose only member names its kind.
fn recordings() -> Vec<(bool, Vec<Json>)> {
    let read = |name: &str| {
        let path = format!("crates/connect/connectors/debezium-mysql/src/tests/scenarios/{name}_0.jsonl");
        let file = crate::seeds::files::read(&path);
        let lines = serde_json::Deserializer::from_slice(&file).into_iter();
        (name.starts_with("mariadb"), lines.map(|line| line.expect("lines of JSON")).collect())
    };
    ["mysql_types", "mariadb_types", "mysql_defaults", "mysql_changes"].map(read).into()
}
