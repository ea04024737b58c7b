//! The private parsers that the targets in `fuzz/` call.

pub use crate::file::lines::{Line, Lines};
pub use crate::search::outcome::{Operation, ServerError, item_errors};
pub use crate::sse::parser::{Item, Parser};
