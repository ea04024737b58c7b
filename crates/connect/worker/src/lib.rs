//! A worker of Kafka Connect: its group, its config and status topics, and its REST API. `klamm_connect_runtime` runs
//! the connectors and tasks that it gets.
//!
//! - `options`, `settings`, `fault`: what a program passes and gets; `worker`: the start; `brokers`: why it waits
//! - `configs`, `statuses`: the two topics; `group`: the protocol and the assignor; `job`: what is assigned
//! - `herder`: makes the worker do what these say; `changes`: wakes its parts
//! - `rest`: the API; `refusal`: its errors; `peers`, `signature`: requests to other workers

mod brokers;
mod changes;
mod configs;
mod fault;
#[cfg(feature = "fuzzing")]
#[doc(hidden)]
pub mod fuzzing;
mod group;
mod herder;
mod job;
mod options;
mod peers;
mod refusal;
mod rest;
mod settings;
mod signature;
mod statuses;
#[cfg(test)]
mod tests;
mod worker;

use klamm_connect_api::{LocalFuture, Properties};

pub use fault::WorkerFault;
pub use options::{
    Access, Caller, LocalApi, LogLevels, LoggerLevel, Mode, NewConnector, Options, Rights, StoredConnector,
    TargetState,
};
pub use settings::TABLE as SETTINGS;

/// Runs a worker until `stop` completes; then it stops its tasks, which commit their offsets, and leaves its group. The future
/// needs a current-thread runtime with a `LocalSet`.
///
/// # Errors
/// The worker cannot start, or cannot go on.
pub fn run(
    options: Options,
    stop: LocalFuture<'static, ()>,
) -> LocalFuture<'static, Result<(), WorkerFault>> {
    Box::pin(worker::run(options, stop))
}

/// Reads the connectors of the cluster that a worker's file describes, sorted by name. It creates nothing and joins no group.
///
/// # Errors
/// A setting would stop the worker's start, or the config topic is not named, does not exist or cannot be read. It does
/// not wait for brokers that are down.
pub fn read_connectors(
    properties: Properties,
) -> LocalFuture<'static, Result<Vec<StoredConnector>, WorkerFault>> {
    Box::pin(worker::read_connectors(properties))
}

impl NewConnector {
    /// Reads the body of `POST /connectors`, or a JSON object that is only a configuration, as standalone mode accepts both.
    ///
    /// # Errors
    /// Why the text is neither.
    pub fn from_json(text: &[u8]) -> Result<NewConnector, String> {
        rest::body::new_connector(text)
    }
}
