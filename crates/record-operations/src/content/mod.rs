//! What is in a record.
//!
//! - [`binary`]: hex and base64; [`schemas`]: schemas by their ids; [`decode`]: detects formats
//! - [`view`]: records as the API shows them
//! - `terms`: the syntax of filters; `filter`: their meaning; [`matcher`]: selects records by key and filter

pub mod binary;
pub mod decode;
mod filter;
pub mod matcher;
pub mod schemas;
mod terms;
pub mod view;
