//! Connections of servers and clients: [`Stream`], which is TCP or TLS.
//!
//! * [`stream`] – the connection; `encrypted` – its state with TLS; [`halves`] – its two directions
//! * [`detached`] – a connection on its way to another thread
//! * [`tls`] – handshakes; `handshake_fault` – why one has failed; `session` – the encrypted records after it
//! * `stores` – key stores and trust stores: PEM, JKS, PKCS12
//! * `java_options` – what `KAFKA_OPTS` asks of all connections
//! * `x509` – certificates, and whether they are trusted

#![forbid(unsafe_code)]

pub mod detached;
mod encrypted;
pub mod halves;
mod handshake_fault;
mod java_options;
mod session;
mod stores;
pub mod stream;
pub mod tls;
mod x509;

pub use detached::Detached;
pub use halves::{ReadHalf, WriteHalf};
pub use java_options::{java_options, set_java_options};
pub use stores::SECRET_FILES;
pub use stream::{BufferSizes, Stream};
pub use tls::{HandshakeFault, TlsAcceptor, TlsConnector, TlsSetupFault, looks_like_tls};
