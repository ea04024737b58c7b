//! Runs a topology without a broker.
//!
//! - [`handle`]: the driver; its functions are in [`setup`], [`input`], [`control`] and [`output`]
//! - [`instance`]: the tasks and their commits; [`log`]: records and offsets; [`topics`]: names and partitions

mod control;
mod handle;
mod input;
mod instance;
mod log;
mod output;
mod setup;
mod topics;

pub use handle::TestDriver;
pub use instance::CommitStep;
