//! The object stores of tiered storage and of Connect: a directory, or a bucket at Amazon, Google or Azure. A [`Store`]
//! carries out the requests of `klamm_store_requests`, many at once.
//!
//! * `store` – the interface; `environment` – what it takes from the process; `fault` – why it cannot be set up
//! * `object` – what all objects have; `directory` – objects as files; `bucket` – objects in a bucket
//! * `providers` – what differs between the services; `credentials` – their keys and tokens
//! * `signer` – uses these for other services of Amazon
//! * `library` – conversions for the crate `object_store`
//! * `blocking` – threads for work that may hang
//! * `text`, `time`, `xml` – the encodings of the services

#![forbid(unsafe_code)]

mod blocking;
mod bucket;
mod credentials;
mod directory;
mod environment;
mod fault;
#[cfg(feature = "fuzzing")]
#[doc(hidden)]
pub mod fuzzing;
mod library;
mod object;
mod providers;
mod signer;
mod store;
#[cfg(test)]
mod tests;
mod text;
mod time;
mod xml;

pub use environment::{Environment, proxy_address};
pub use fault::SetupFault;
pub use object::Listed;
pub use signer::AwsSigner;
pub use store::{Store, StoreFuture};

/// The logger of this crate's lines.
const LOGGER: &str = "kafka.log.remote.RemoteStorageManager";
