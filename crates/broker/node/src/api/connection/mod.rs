//! APIs at the start of a connection: versions, authentication.
//!
//! * `gate` – stops the frames of clients that are not authenticated
//! * `exchange` – passes tokens to the session, and delays failures
//! * `accounts` – users and delegation tokens for SCRAM

pub(crate) mod accounts;
pub mod api_versions;
mod exchange;
pub(super) mod gate;
pub mod sasl_authenticate;
pub mod sasl_handshake;
