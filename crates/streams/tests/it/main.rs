//! Topologies in the test driver, through the public API.

mod basics;
mod builder;
mod differential;
mod driver;
mod joins;
mod tables;
mod windows;
