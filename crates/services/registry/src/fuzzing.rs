//! The private parsers that the targets in `fuzz/` call.

pub use crate::election::protocol::{Identity, assign, writer_of};
