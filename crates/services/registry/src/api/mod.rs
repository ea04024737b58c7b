//! The REST API, without I/O: [`Call::parse`] reads a request, and [`decide`] returns the response and the records that must be
//! in the topic before it is sent.
//!
//! * requests: `route` (paths), `query`, `body`, `media` (content types), `action`, `call`
//! * responses: `decide` selects a function of `schemas`, `versions` or `settings`; `view` shows a version

mod action;
mod body;
mod call;
mod context;
mod decide;
mod media;
mod query;
mod route;
mod schemas;
mod settings;
#[cfg(test)]
mod tests;
mod versions;
mod view;

pub use action::Operation;
pub use call::Call;
pub use context::Context;
pub use decide::{Decision, decide};

pub use crate::subjects::fault::{Fault, SCHEMA_BYTES_SETTING};
