//! Periodic work on the logs of partitions.
//!
//! * [`log_start`] – retention and DeleteRecords
//! * [`cleaning`] – compaction; [`compaction_queue`] – which logs are compacted at the same time
//! * [`other_copies`], `removal_bounds` – the tombstones and transaction markers that other copies of a log still need
//! * `placeholders` – removes the empty batches that they no longer need
//! * `future_timestamps` – warns when timestamps prevent both
//! * [`inspection`] – what the health of the node needs to know of a replica
//! * `flush` – syncs by age; [`unsynced_topics`] – which topics do not count as durable after a crash

pub mod cleaning;
pub mod compaction_queue;
mod flush;
mod future_timestamps;
pub mod inspection;
pub mod log_start;
pub(crate) mod other_copies;
mod placeholders;
mod removal_bounds;
pub(crate) mod unsynced_topics;
