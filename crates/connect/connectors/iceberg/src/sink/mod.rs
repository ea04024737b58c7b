//! The task of the sink. Each task commits its own files together with its offsets, so there is no coordinator.
//!
//! - `task`: routes records to tables, limits the memory, and decides when to commit; `event`: what a record asks for
//! - `writer`: the records of one table, until it has columns for them; `schema`: creates and changes that table
//! - `batch`: the rows of the next commit; `appends` and `changes`: its two kinds of rows
//! - `ids`: the columns of keys; `lookup`: finds their rows in the table; `gaps`: takes unchanged values from these
//! - `offsets`: which records the table has; `report`: warnings, progress and metrics

mod appends;
mod batch;
mod changes;
mod event;
mod gaps;
mod ids;
mod lookup;
mod offsets;
mod report;
mod schema;
mod task;
mod writer;

pub use task::IcebergSink;
