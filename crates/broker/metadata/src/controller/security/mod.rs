//! Decisions about who may do what, and how much.
//!
//! - `acls`, `client_quotas`, `scram`: one kind of request each
//! - [`delegation_tokens`]: creates, renews and removes tokens

pub(super) mod acls;
pub(super) mod client_quotas;
pub mod delegation_tokens;
pub(super) mod scram;
