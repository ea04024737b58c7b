//! Connections to PostgreSQL, and the sink for it.
//!
//! - [`connection`]: a client of PostgreSQL's protocol, which change data capture uses too
//! - `sink`: the JDBC sink connectors, for `jdbc:postgresql:` URLs

pub mod connection;
mod sink;
#[cfg(test)]
mod tests;

use klamm_connect_api::Plugins;
pub use sink::{DebeziumSink, PostgresSink, Target};

/// Adds the sinks under the names of Confluent's, Aiven's and Debezium's JDBC sinks.
pub fn register(plugins: Plugins) -> Plugins {
    plugins
        .sink::<PostgresSink>("io.confluent.connect.jdbc.JdbcSinkConnector")
        .with_task_class("io.confluent.connect.jdbc.sink.JdbcSinkTask")
        .sink::<PostgresSink>("io.aiven.connect.jdbc.JdbcSinkConnector")
        .with_task_class("io.aiven.connect.jdbc.sink.JdbcSinkTask")
        .sink::<DebeziumSink>("io.debezium.connector.jdbc.JdbcSinkConnector")
        .with_task_class("io.debezium.connector.jdbc.JdbcSinkConnectorTask")
}
