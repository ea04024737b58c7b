//! Requests for incremental snapshots.
//!
//! - `signal`: Debezium's signals; `topic`: reads them from Kafka; `queue`: the snapshots that are not complete
//! - `refill`: lets a sink remove the rows that a snapshot does not have

mod queue;
mod refill;
mod signal;
mod topic;

pub use queue::{Cursor, Job, Queue, Refill, TableKey};
pub use refill::{AfterChunk, DueChunk};
pub use signal::Signal;
pub use topic::{SignalTopic, consumer};
