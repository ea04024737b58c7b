//! The keys that sign requests to S3.
//!
//! * `source` – chooses where they come from; `cache` – keeps and renews them; `keys` – their forms
//! * `files`, `profile` – Aiven's properties file, and the files of Amazon's tools
//! * `services` – web identity, container and instance roles

mod cache;
mod files;
mod keys;
mod profile;
mod services;
mod source;

pub use cache::Credentials;
pub use keys::Keys;
pub use profile::{Profile, ProfileFiles};
