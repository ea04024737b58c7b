//! What differs between the services that have buckets.
//!
//! * `s3`, `google`, `azure` – turn settings into a `provider`
//! * `address` – the bucket's URL; `authorization` – signs requests

mod address;
mod authorization;
pub mod azure;
pub mod google;
mod provider;
pub mod s3;

pub use authorization::Signer;
pub use provider::{Checksum, Dialect, Provider, Timeouts};
