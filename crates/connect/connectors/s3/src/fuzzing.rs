//! The private parsers that the targets in `fuzz/` call.

pub use crate::container::Codec;
pub use crate::object::{Object, Packing};
