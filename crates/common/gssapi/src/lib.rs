//! The SASL mechanism GSSAPI (RFC 4752) with MIT Kerberos. Without the feature `mit`, this crate is empty.
//!
//! Kafka uses GSSAPI only to authenticate, so both sides agree on no security layer:
//!
//! ```text
//! client  ticket and authenticator
//! server  its proof; the client answers with an empty token
//! server  wrapped: the security layers that it offers
//! client  wrapped: the layer that it chooses
//! ```
//!
//! * `server`, `client` – the two sides; `mit` – makes them from JAAS entries
//! * `ffi` – the C library

#[cfg(feature = "mit")]
mod client;
#[cfg(feature = "mit")]
#[allow(unsafe_code)]
mod ffi;
#[cfg(feature = "mit")]
mod mit;
#[cfg(feature = "mit")]
mod server;

use klamm_security::sasl::kerberos::Kerberos;

/// The Kerberos library of this build.
pub fn library() -> Option<&'static dyn Kerberos> {
    #[cfg(feature = "mit")]
    return Some(&mit::Mit);
    #[cfg(not(feature = "mit"))]
    None
}
