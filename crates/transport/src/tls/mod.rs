//! TLS 1.2 and 1.3 with rustls.
//!
//! * `connector`, `acceptor` – the two sides; `verifier` – how they check the other's certificate; `suites` – versions and
//!   cipher suites
//! * `credentials` – the loaded stores of one side; `validation` – whether they may replace others
//! * `handshake` – the handshake on a socket; `queue` – limits for many of them; `session` – the records after it
//! * `principal` – the principal of a client's certificate
//! * `issue` – new keys and certificates
//! * `setup_fault`, `handshake_fault` – the causes of failures

mod acceptor;
mod connector;
mod credentials;
mod handshake;
mod handshake_fault;
mod issue;
mod principal;
mod queue;
pub(crate) mod session;
mod setup_fault;
mod suites;
mod validation;
mod verifier;

pub use acceptor::TlsAcceptor;
pub use connector::TlsConnector;
pub use credentials::{Credentials, OwnCertificate};
pub use handshake_fault::{HandshakeFault, looks_like_tls};
pub use issue::{Issued, Profile};
pub use principal::PrincipalRules;
pub use queue::HandshakeQueue;
pub use setup_fault::TlsSetupFault;
pub use validation::{check_handshake, check_replacement};

pub use crate::stores::fault::StoreFault;
pub use crate::x509::fault::CertificateFault;
