//! Fills the topic of the target's Schema Registry from a registry that offers only REST.
//!
//! A [`Poller`] reads the source into a [`Snapshot`]. [`plan`] compares that with the [`SchemaCopy`], and returns the
//! records for the difference, in the format of Confluent's topic `_schemas`.
//!
//! Modes are not copied. A source is often made read-only for a migration, and the target has to accept changes then.
//!
//! * `rest` – requests and their pages; `listing` – the versions of all subjects; `poller` – what a poll reads
//! * `version` – one version; `copy` – what the topic has; `plan` – what it lacks; `record` – its records
//! * `hidden` – versions that only their ids lead to; `batch` – the records in the log; `pace` – when polls begin

mod batch;
mod copy;
mod hidden;
mod listing;
mod pace;
mod plan;
mod poller;
mod record;
mod rest;
#[cfg(test)]
mod tests;
mod version;

pub use batch::{replay_batches, take_batch};
pub use copy::SchemaCopy;
pub use pace::Pace;
pub use plan::{Snapshot, plan};
pub use poller::{Depth, Poller};
pub use record::Record;
pub use rest::{Answer, PendingAnswer, SourceRegistry, subjects};
