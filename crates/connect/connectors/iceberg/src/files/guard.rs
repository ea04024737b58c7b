//! The libraries for Parquet and Avro panic at some damaged files. Maintenance would then stop the task after each restart.

use std::fmt::Display;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// Calls a parser of these libraries.
///
/// # Errors
/// Its message, or that the file is damaged.
pub fn guarded<T, E: Display>(parse: impl FnOnce() -> Result<T, E>) -> Result<T, String> {
    let result = catch_unwind(AssertUnwindSafe(parse)).map_err(|_| "it is damaged".to_owned())?;
    result.map_err(|error| error.to_string())
}
