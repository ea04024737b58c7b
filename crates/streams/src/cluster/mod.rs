//! The topics and the group of an application in its cluster.
//!
//! - [`prepare`](mod@prepare): the checks before a start; [`survey`]: compares the cluster with the topology
//! - [`topics`]: describes and creates topics; [`partitions`]: their expected numbers; [`unclaimed`]: abandoned state
//! - [`samples`]: reads some records

mod partitions;
mod prepare;
mod samples;
mod survey;
mod topics;
mod unclaimed;

pub(crate) use partitions::derive as derive_partitions;
pub(crate) use prepare::{Prepared, prepare};
pub(crate) use topics::{TopicFacts, describe};
