//! What is in a record.
//!
//! - [`binary`]: hex and base64; [`schemas`]: schemas by their ids; [`decode`]: detects formats
//! - [`view`]: records as the API shows them
//! - `terms`: the syntax of filters; `filter`: their meaning

pub mod binary;
pub mod decode;
pub(crate) mod filter;
pub mod schemas;
mod terms;
pub mod view;
