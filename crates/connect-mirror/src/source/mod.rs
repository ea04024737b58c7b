//! Copies topics to the target cluster (Kafka: `MirrorSourceConnector`, `MirrorSourceTask`).
//!
//! - `selection`: which topics, settings and ACLs are copied
//! - `plan`: the connector's periodic work; `topics`: its requests
//! - `task`: reads the source cluster; `copier`: the records and offsets of one partition
//! - `syncs`: selects offset syncs; `sync_writer`: sends them

pub mod copier;
mod plan;
pub mod selection;
mod sync_writer;
pub mod syncs;
mod task;
mod topics;

pub use task::MirrorSource;
