//! How an API is described and called. Each API has a file with its [`Api`] and its handler, in the crate that owns its
//! state. `klamm_node::api::TABLE` lists them all. An API whose meaning a private field changes has only a row there, and
//! gets its handler in `klamm_node::api::extensions`.
//!
//! * `row` – the description; `call` – the body of a request, the handler and the response
//! * `description` – what the audit log records of a change
//! * [`usage`], [`mutations`] – what a request uses of its client's quotas

mod call;
mod description;
pub mod mutations;
mod row;
pub mod usage;

pub use call::{BoxedOutcome, Call, Handler, Response, Undecoded, encode};
pub use description::{Describe, Description};
pub use row::{Api, Authorization, Cost, Listeners, Owner, Row};
pub use usage::Usage;

pub use crate::handler;
