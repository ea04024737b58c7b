//! Copies topics to the target cluster (Kafka: `MirrorSourceConnector`, `MirrorSourceTask`).
//!
//! - `selection`: which topics, settings and ACLs are copied
//! - `plan`: the connector's periodic work; `topics`: its requests; `readiness`: which copies get records
//! - `described_configs`: reads settings; `configs`: corrects those of copies; `differences`: which changes matter
//! - `unlimited`: copies of originals with unknown settings; `exclusion`: advice on excluding settings
//! - `task`: the worker's calls; `options`: a task's settings; `start`: its first offsets
//! - `reading`: its records and losses; `batching`: where a batch ends; `copier`: the records and offsets of one partition
//! - `deliveries`: the receipts of all partitions; `syncs`: which offset syncs of one are safe; `meter`: its metrics
//! - `background`: writes the syncs, and publishes the metrics; `outage`: warns of a lost source cluster

mod background;
mod batching;
mod configs;
pub mod copier;
pub mod deliveries;
mod described_configs;
mod differences;
mod exclusion;
mod meter;
mod options;
mod outage;
mod plan;
mod readiness;
mod reading;
pub mod selection;
mod start;
pub mod syncs;
mod task;
mod topics;
mod unlimited;

pub use reading::MirrorSource;
