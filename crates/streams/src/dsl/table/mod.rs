//! Tables: the latest value of each key.

mod handle;
mod stored;

pub use handle::Table;
pub(crate) use handle::{Change, Freshness, Lookup};
pub(crate) use stored::StoredTable;
