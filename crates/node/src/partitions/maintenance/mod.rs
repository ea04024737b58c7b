//! Periodic work on the logs of partitions.
//!
//! * [`log_start`] – retention and DeleteRecords; [`cleaning`] – compaction
//! * `future_timestamps` – warns when timestamps prevent both
//! * `flush` – syncs by age

pub mod cleaning;
mod flush;
mod future_timestamps;
pub mod log_start;
