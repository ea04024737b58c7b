//! The settings of Debezium's `PostgresConnectorConfig` and its parents.
//!
//! - [`supported`]: the settings that are read; `table`: all settings; `options`: their parsed values
//! - `filters`: which tables and columns are captured; `names`: topics, schemas and fields

mod filters;
mod names;
mod options;
pub mod supported;
mod table;

pub use filters::conflicts;
pub use options::{Options, PublicationMode, SnapshotMode};
pub use table::SETTINGS;
