//! The private parsers that the targets in `fuzz/` call.

pub use super::cursor::Cursor;
pub use super::matcher::Matcher;
