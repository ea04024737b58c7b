//! Topologies in the test driver, through the public API.

mod basics;
mod builder;
mod differential;
mod driver;
mod errors;
mod joins;
mod processors;
mod queries;
mod tables;
mod windows;
