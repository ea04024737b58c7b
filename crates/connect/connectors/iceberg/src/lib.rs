//! The sink for Iceberg tables, with the class name and settings of Apache's `IcebergSinkConnector` (ADR 0036).
//!
//! - [`settings`]: its table; [`options`]: their meaning and their rules
//! - `sink`: the task, which routes records to tables and commits each of them once
//! - `maintenance`: keeps the number of files, manifests and snapshots bounded
//! - `table`: a table's metadata, and new snapshots; `catalog`: the requests for them
//! - `files`: data files and delete files in an object store; `rows`: records as rows of a table
//!
//! Each module imports only those after it, and the first two. Without the feature `tables`, there are only these two, and
//! `absent` replaces the task.

#[cfg(not(feature = "tables"))]
mod absent;
#[cfg(feature = "tables")]
mod catalog;
#[cfg(feature = "tables")]
mod files;
#[cfg(feature = "tables")]
mod maintenance;
pub mod options;
#[cfg(feature = "tables")]
mod rows;
pub mod settings;
#[cfg(feature = "tables")]
mod sink;
#[cfg(feature = "tables")]
mod table;

#[cfg(not(feature = "tables"))]
pub use absent::IcebergSink;
use klamm_connect_api::Plugins;
#[cfg(feature = "tables")]
pub use sink::IcebergSink;

/// Adds the sink.
pub fn register(plugins: Plugins) -> Plugins {
    const CLASS: &str = "org.apache.iceberg.connect.IcebergSinkConnector";
    plugins
        .sink::<IcebergSink>(CLASS)
        .with_task_class("org.apache.iceberg.connect.IcebergSinkTask")
        // Without its name, Avro's `timestamp-micros` would be a plain number.
        .with_converter_defaults(CLASS, |_| &[("klamm.time.names", "true")])
}
