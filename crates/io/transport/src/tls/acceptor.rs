//! The server's side of TLS.

use std::fmt;
use std::sync::Arc;

use klamm_base::lock::Mutex;
use klamm_config::tls::{ClientAuth, TlsOptions};
use rustls::server::NoServerSessionStorage;
use rustls::{DistinguishedName, ServerConfig, ServerConnection, SupportedCipherSuite};

use super::credentials::{Credentials, distinguished};
use super::handshake;
use super::queue::HandshakeQueue;
use super::revocation::Revocation;
use super::setup_fault::TlsSetupFault;
use super::verifier::OfClients;
use crate::handshake_fault::HandshakeFault;
use crate::java_options;
use crate::stream::Stream;
use crate::x509::certificate::Purpose;
use crate::x509::trust::Trust;

/// Maximum size of the names of authorities in a handshake. Java refuses messages above 32 KiB.
const AUTHORITIES_BYTES_MAX: usize = 30_000;

/// Encrypts connections of clients. Clones share their certificates, also after [`TlsAcceptor::replace`].
#[derive(Clone)]
pub struct TlsAcceptor(Arc<Mutex<Current>>);

type Current = (Arc<ServerConfig>, Option<Arc<Revocation>>);

impl TlsAcceptor {
    /// Reads the stores, which blocks.
    ///
    /// # Errors
    /// There is no key store, a store cannot be used, or no cipher suite is left.
    pub fn new(options: &TlsOptions) -> Result<TlsAcceptor, TlsSetupFault> {
        TlsAcceptor::with(&Credentials::load(options)?)
    }

    /// # Errors
    /// There is no key store; or clients have certificates, and there is neither a trust store nor one of the system.
    pub fn with(credentials: &Credentials) -> Result<TlsAcceptor, TlsSetupFault> {
        let has_clients = credentials.options.client_auth != ClientAuth::None;
        let revocation = if has_clients { credentials.revocation()? } else { None };
        Ok(TlsAcceptor(Arc::new(Mutex::new((config(credentials)?, revocation)))))
    }

    /// Makes new connections use the certificates of `other`.
    pub fn replace(&self, other: &TlsAcceptor) {
        let config = other.0.lock().clone();
        *self.0.lock() = config;
    }

    /// Performs the handshake on a new connection. The caller limits the time.
    ///
    /// # Errors
    /// [`HandshakeFault`]; the client has been sent an alert.
    pub async fn accept(&self, stream: Stream) -> Result<Stream, HandshakeFault> {
        self.accept_in_turn(stream, &HandshakeQueue::default()).await
    }

    /// Like [`TlsAcceptor::accept`], within the limits that all handshakes of `queue` share.
    ///
    /// # Errors
    /// The same.
    pub async fn accept_in_turn(
        &self,
        stream: Stream,
        queue: &HandshakeQueue,
    ) -> Result<Stream, HandshakeFault> {
        // A client that sends nothing costs no memory for TLS.
        stream.readable().await?;
        let (config, revocation) = self.0.lock().clone();
        let tls = ServerConnection::new(config).map_err(HandshakeFault::Protocol)?;
        let stream = handshake::perform(stream, tls.into(), Some(queue)).await?;
        if let Some(revocation) = revocation {
            Box::pin(revocation.check(&stream.peer_certificates(), Purpose::Client)).await?;
        }
        Ok(stream)
    }
}

pub(super) fn config(credentials: &Credentials) -> Result<Arc<ServerConfig>, TlsSetupFault> {
    let options = &credentials.options;
    if credentials.keys.0.is_empty() {
        return Err(TlsSetupFault::Setting(
            "TLS needs a key and a certificate: set ssl.keystore.location".to_owned(),
        ));
    }
    let suites = &credentials.suites.provider.cipher_suites;
    let fits = |suite: &SupportedCipherSuite| {
        credentials.keys.0.iter().any(|key| suite.usable_for_signature_algorithm(key.key.algorithm()))
    };
    if !suites.iter().any(fits) {
        let cause =
            "ssl.cipher.suites has no suite for the type of the key: RSA needs ECDHE_RSA, others ECDHE_ECDSA";
        return Err(TlsSetupFault::Setting(cause.to_owned()));
    }
    let builder = ServerConfig::builder_with_provider(credentials.suites.provider.clone())
        .with_protocol_versions(&credentials.suites.versions_from(java_options().servers_need_tls_13)?)?;
    let builder = match options.client_auth {
        ClientAuth::None => builder.with_no_client_auth(),
        ClientAuth::Requested | ClientAuth::Required => {
            let trust = credentials.trust()?;
            let is_required = options.client_auth == ClientAuth::Required;
            builder.with_client_cert_verifier(Arc::new(OfClients {
                authorities: authorities(&trust),
                trust,
                is_required,
            }))
        }
    };
    let mut config = builder.with_cert_resolver(credentials.keys.clone());
    config.ignore_client_order = !options.cipher_suites.is_empty();
    config.send_tls13_tickets = 1;
    // A resumed session would not notice that the client's certificate has expired.
    if options.client_auth != ClientAuth::None {
        config.session_storage = Arc::new(NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
    }
    Ok(Arc::new(config))
}

/// The names by which clients select their certificate. None, which allows any, if there are too many.
fn authorities(trust: &Trust) -> Vec<DistinguishedName> {
    let names: Vec<_> = trust.certificates().map(|certificate| distinguished(certificate.subject)).collect();
    let bytes: usize = names.iter().map(|name| name.as_ref().len() + 2).sum();
    if bytes <= AUTHORITIES_BYTES_MAX { names } else { Vec::new() }
}

impl fmt::Debug for TlsAcceptor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TlsAcceptor")
    }
}
