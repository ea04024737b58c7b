//! Runs a topology without a broker.
//!
//! | Modules | Purpose |
//! |---|---|
//! | [`handle`] | the type [`TestDriver`] |
//! | [`setup`], [`input`], [`control`], [`output`] | its functions, in the order in which a test needs them |
//! | [`instance`] | the tasks, and their commits and restarts |
//! | [`log`] | the records and committed offsets, in place of a cluster |
//! | [`topics`] | which topics exist, and their numbers of partitions |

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
