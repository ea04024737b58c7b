//! Runs a topology without a broker.

mod api;
mod instance;
mod log;

pub use api::TestDriver;
pub use instance::CommitStep;
