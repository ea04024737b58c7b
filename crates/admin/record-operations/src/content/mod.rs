//! What is in a record.
//!
//! - [`binary`]: hex and base64; [`schemas`]: schemas by their ids; [`decode`]: detects formats
//! - `protobuf`: messages without a schema; `internal`: the coordinators' records
//! - [`view`]: records as the API shows them; [`columns`]: single fields
//! - [`encode`]: bytes from what a user has typed; `part`: key or value
//! - `terms`: the syntax of filters; `filter`: their meaning

pub mod binary;
pub mod columns;
pub mod decode;
pub mod encode;
pub(crate) mod filter;
mod internal;
mod part;
mod protobuf;
pub mod schemas;
mod terms;
pub mod view;
