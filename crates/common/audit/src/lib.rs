//! The audit log: who did what (ADR 0035). Nodes and HTTP services add events to an [`Audit`], which never makes them
//! wait. A thread of `klamm-process` takes the events, and writes them.
//!
//! * `event` – what is recorded; `ocsf` – its JSON
//! * `audit` – which events are written, and how often; `queue` – their bounded memory; `refusals` – repetitions and floods
//! * `topics` – the topics whose readers and writers are recorded

#![forbid(unsafe_code)]

mod audit;
mod event;
mod ocsf;
mod queue;
mod refusals;
#[cfg(test)]
mod tests;
mod topics;

pub use audit::{Audit, HOUR_MS, PendingChange, Trouble};
pub use event::{Activity, Client, Event, HIDDEN, Outcome, Resource, Service};
pub use ocsf::{Entry, LINE_START, Origin};
pub use topics::TopicPatterns;

/// The setting that names the file, or `stdout`. Nodes, registries and Connect workers have it.
pub const LOG_SETTING: &str = "klamm.audit.log";
