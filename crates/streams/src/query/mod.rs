//! Reads committed state.

mod reader;

pub use reader::{Answer, QueryError, Reader};
pub(crate) use reader::{Partition, Partitions};
