//! The keys and tokens that authorize requests.
//!
//! * `source` – chooses where they come from; `cache` – keeps and renews them; `keys` – their forms
//! * `files`, `profile` – Aiven's properties file, and the files of Amazon's tools
//! * `services` – web identity, container and instance roles; `role` – assumed roles
//! * `google`, `azure` – the tokens of these providers

pub mod azure;
mod cache;
mod files;
mod google;
mod keys;
mod profile;
mod role;
mod services;
mod source;

pub use cache::Credentials;
pub use google::GoogleSource;
pub use keys::Keys;
pub use profile::ProfileFiles;
pub use source::Source;
