//! SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802), for users and for delegation tokens (KIP-48).
//!
//! ```text
//! client-first  n,,n=alice,r=<client nonce>[,tokenauth=true]
//! server-first  r=<both nonces>,s=<salt>,i=<iterations>
//! client-final  c=biws,r=<both nonces>,p=<proof>
//! server-final  v=<signature>
//! ```

mod client;
mod credentials;
mod messages;
mod server;

pub use super::hash::{Hash, ITERATIONS_MAX, ITERATIONS_MIN};
pub use client::ScramLogin;
pub(super) use server::ScramAcceptor;
