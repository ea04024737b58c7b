//! Transforms that change the key or the value of a record.
//!
//! - [`cast`]: types of fields; `conversion`: the cast of one value; [`timestamp`]: forms of times; [`mask`]: hidden values
//! - `time_format`: times as text
//! - [`extract`], [`hoist`], [`flatten`]: nesting; [`insert`], [`replace`]: the set of fields
//! - [`schema_metadata`]: name and version of the schema; [`value_to_key`]: a key from the value

pub mod cast;
mod conversion;
pub mod extract;
pub mod flatten;
pub mod hoist;
pub mod insert;
pub mod mask;
pub mod replace;
pub mod schema_metadata;
mod time_format;
pub mod timestamp;
pub mod value_to_key;
