//! The private parsers that the targets in `fuzz/` call.

// These modules are private to `s3`, so they are compiled a second time.
#[path = "s3/refusal.rs"]
pub mod refusal;
#[path = "s3/request.rs"]
pub mod request;
#[path = "s3/response.rs"]
pub mod response;

pub use crate::credentials::{Keys, ProfileFiles};
pub use crate::xml::{Element, escape};
