//! The object stores of tiered storage and of Connect: an S3 bucket or a directory. A [`Store`] carries out the requests of
//! `klamm_store_requests`, many at once.
//!
//! * `store` – the interface; `environment` – what it takes from the process; `fault` – why it cannot be set up
//! * `object` – what all objects have; `directory` – objects as files; `s3` – objects in a bucket
//! * `credentials` – the keys for a bucket
//! * `blocking` – threads for work that may hang
//! * `text`, `time`, `xml` – the encodings of Amazon's services

#![forbid(unsafe_code)]

mod blocking;
mod credentials;
mod directory;
mod environment;
mod fault;
#[cfg(feature = "fuzzing")]
#[doc(hidden)]
pub mod fuzzing;
mod object;
mod s3;
mod store;
#[cfg(test)]
mod tests;
mod text;
mod time;
mod xml;

pub use environment::Environment;
pub use fault::SetupFault;
pub use object::Listed;
pub use store::{Store, StoreFuture};

/// The logger of this crate's lines.
const LOGGER: &str = "kafka.log.remote.RemoteStorageManager";
