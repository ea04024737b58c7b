//! The private parsers that the targets in `fuzz/` call.

pub use quick_xml::escape::escape;

pub use crate::bucket::{refusal, request, response};
pub use crate::credentials::{Keys, ProfileFiles};
pub use crate::providers::Dialect;
pub use crate::xml::Element;
