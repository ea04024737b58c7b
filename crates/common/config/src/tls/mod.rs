//! The options of TLS for one side of connections.

mod options;
mod source;
mod stores;
#[cfg(test)]
mod tests;

pub use options::{ClientAuth, TlsOptions, TlsVersion};
pub use source::Source;
pub use stores::{KeyStore, Password, StoreSource, TrustStore};
