//! How continuous integration runs the suites of `interop/`. Some suites have several steps with different arguments.

mod applications;
mod clients;
mod cluster;
mod operations;
mod protocol;
mod schemas;
mod security;
mod storage;

use super::steps::{Step, Variables};

/// Selects a controller and three brokers in separate processes, and the broker whose address the clients get.
const ON_CLUSTER: Variables = &[("KLAMM_CLUSTER", "2")];
/// Builds the programs that use the Rust client without optimisation. The step `test` has built the examples among them.
const UNOPTIMISED: Variables = &[("RUST_PROFILE", "dev")];

/// The steps of each folder of `interop/`.
pub const GROUPS: [&[Step]; 8] = [
    protocol::STEPS,
    storage::STEPS,
    cluster::STEPS,
    clients::STEPS,
    security::STEPS,
    schemas::STEPS,
    applications::STEPS,
    operations::STEPS,
];
