//! Tests of a whole worker.
//!
//! - `plugins`: small plug-ins; `harness`: a worker with its events
//! - `java`: formats and messages that Java has produced; `validation`: further rules; `lifecycle`: without a broker
//! - `interruptions`: pauses, lost sessions and metrics; `with_broker`: the tests that need one
//! - `mutated`: damaged input of the parsers

mod harness;
mod interruptions;
mod java;
mod lifecycle;
mod mutated;
mod plugins;
mod validation;
mod with_broker;
