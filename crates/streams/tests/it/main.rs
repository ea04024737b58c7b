//! Topologies in the test driver, through the public API.

mod basics;
mod differential;
mod joins;
mod tables;
mod windows;
