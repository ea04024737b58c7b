//! Periodic work on the logs of partitions.
//!
//! * [`log_start`] – retention and DeleteRecords; [`cleaning`] – compaction
//! * [`other_copies`], `removal_bounds` – the tombstones and transaction markers that other copies of a log still need
//! * `future_timestamps` – warns when timestamps prevent both
//! * `flush` – syncs by age

pub mod cleaning;
mod flush;
mod future_timestamps;
pub mod log_start;
pub mod other_copies;
mod removal_bounds;
