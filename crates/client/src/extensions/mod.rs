//! Traits for code of the application that a [`Config`](crate::Config) holds.
//!
//! - `connector`: opens connections; `interceptor`: sees records and commits
//! - `partitioner`: chooses the partition of a record; `assignor`: chooses the member of a partition

pub(crate) mod assignor;
pub(crate) mod connector;
pub(crate) mod interceptor;
pub(crate) mod partitioner;
