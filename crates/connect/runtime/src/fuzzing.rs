//! The private parsers that the targets in `fuzz/` call.

pub use crate::offsets::{file, json};
