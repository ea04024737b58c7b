//! A running connector or task, as its thread and the worker share it (Kafka: `WorkerConnector`, `WorkerTask`).
//!
//! - `control`: commands and reports; [`counters`]: metrics; [`thread`]: its thread; [`restarts`]: what follows a failure

mod control;
pub mod counters;
pub mod restarts;
pub mod thread;

pub use control::{Command, Instance, Lease};
