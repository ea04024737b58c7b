//! Data files and delete files in an object store.
//!
//! - `storage`: the stores of a table; `options`: what its properties say about files
//! - `writer`: rows as a Parquet file; `statistics`: what its manifest says about it
//! - `reader`: the rows of a Parquet file; `vectors`: the deletion vectors of format version 3
//! - `guard`: turns the panics of libraries at damaged files into errors

mod guard;
mod options;
mod reader;
mod statistics;
mod storage;
pub mod vectors;
mod writer;

pub use guard::guarded;
pub use options::FileOptions;
pub use reader::{Reader, Selection};
pub use storage::{REQUESTS_AT_ONCE, Scratch, Storage};
pub use writer::FileWriter;
