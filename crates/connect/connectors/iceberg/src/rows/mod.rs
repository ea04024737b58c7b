//! Records as rows of a table, without I/O.
//!
//! - `cell`: the bytes of a row, in which form it waits in the buffer
//! - `shape`: checks a record against the columns, and makes its row; `scalar`: the same for one value; `key`: its id
//! - `draft`: the schema that a table needs for some records; `types`: its new types
//! - `partition`: the partition of a row
//! - `to_arrow`, `from_arrow`: rows as the columns of a file, and back

pub mod cell;
mod draft;
mod from_arrow;
mod key;
mod partition;
mod scalar;
mod shape;
mod to_arrow;
mod types;

pub use draft::{Draft, schema_of};
pub use from_arrow::{Fallbacks, Source};
pub use key::Key;
pub use partition::{Partitioner, field_name, new_spec};
pub use shape::{Aliases, Encoder, Shape, aliases};
pub use to_arrow::Columns;
