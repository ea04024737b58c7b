//! How continuous integration runs the suites of `interop/`. Some suites have several steps with different arguments.

mod applications;
mod clients;
mod cluster;
mod connect;
mod links;
mod operations;
mod platforms;
mod protocol;
mod schemas;
mod security;
mod storage;
mod streams;
mod variables;

use super::steps::Step;

/// The steps of each folder of `interop/`.
pub const FOLDERS: [&[Step]; 12] = [
    protocol::STEPS,
    storage::STEPS,
    cluster::STEPS,
    links::STEPS,
    clients::STEPS,
    security::STEPS,
    schemas::STEPS,
    applications::STEPS,
    connect::STEPS,
    streams::STEPS,
    operations::STEPS,
    platforms::STEPS,
];
