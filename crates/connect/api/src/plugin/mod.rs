//! The traits of plug-ins, and the classes that a worker knows.
//!
//! - `connector`, `source`, `sink`: connectors and their tasks; `context`: what the worker does for them
//! - `metrics`: the series that they publish; `messages`: what they tell users; `action`: what users ask of them
//! - `stages`: converters, transforms and predicates
//! - `registry`: the classes; [`erased`]: their functions without their types, for the worker
//! - `memory_host`: a worker's side for tests

mod action;
mod connector;
mod context;
pub mod erased;
mod memory_host;
mod messages;
mod metrics;
mod registry;
mod sink;
mod source;
mod stages;

pub use action::Action;
pub use connector::{Connector, Tasks};
pub use context::{Context, Host, LocalFuture};
pub use memory_host::MemoryHost;
pub use messages::{Messages, Warnings};
pub use metrics::{Counter, Gauge, Metrics, Sample};
pub use registry::{Class, Factory, Plugins};
pub use sink::Sink;
pub use source::{Batch, Paused, Receipt, Source};
pub use stages::{ConvertFault, Converter, Predicate, Role, Transform, Verdict};
