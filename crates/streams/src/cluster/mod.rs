//! The topics and the group of an application in its cluster.
//!
//! - [`prepare`](mod@prepare): the checks before a start; [`survey`]: compares the cluster with the topology
//! - [`topics`]: describes and creates topics; [`partitions`]: their expected numbers; [`unclaimed`]: abandoned state
//! - [`samples`]: reads some records; [`check`](mod@check): a report before a handover; [`upgrade`](mod@upgrade): a new topology

mod check;
mod partitions;
mod prepare;
mod samples;
mod survey;
#[cfg(test)]
mod tests;
mod topics;
mod unclaimed;
mod upgrade;

pub use check::Report;
pub(crate) use check::check;
pub(crate) use partitions::derive as derive_partitions;
pub(crate) use prepare::{Prepared, prepare};

pub(crate) use upgrade::upgrade;
