//! The client's side of TLS.

use std::fmt;
use std::net::Ipv4Addr;
use std::sync::Arc;

use klamm_base::lock::Mutex;
use klamm_config::tls::TlsOptions;
use rustls::client::Resumption;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, ClientConnection};
use tokio::io::{AsyncRead, AsyncWrite};

use super::credentials::Credentials;
use super::handshake;
use super::layered::Layered;
use super::revocation::Revocation;
use super::setup_fault::TlsSetupFault;
use super::verifier::OfServers;
use crate::handshake_fault::HandshakeFault;
use crate::java_options;
use crate::stream::Stream;
use crate::x509::certificate::Purpose;

/// Encrypts connections to servers. Clones share their certificates, also after [`TlsConnector::replace`].
#[derive(Clone)]
pub struct TlsConnector(Arc<Mutex<Current>>);

type Current = (Arc<ClientConfig>, Option<Arc<Revocation>>);

impl TlsConnector {
    /// Reads the stores, which blocks.
    ///
    /// # Errors
    /// A store cannot be used, or no cipher suite is left.
    pub fn new(options: &TlsOptions) -> Result<TlsConnector, TlsSetupFault> {
        TlsConnector::with(&Credentials::load(options)?)
    }

    /// # Errors
    /// There is no trust store, and that of the system cannot be read.
    pub fn with(credentials: &Credentials) -> Result<TlsConnector, TlsSetupFault> {
        let config = config(credentials, credentials.options.verifies_host)?;
        Ok(TlsConnector(Arc::new(Mutex::new((config, credentials.revocation()?)))))
    }

    /// Like [`TlsConnector::new`], but accepts every server, as PostgreSQL's `sslmode=require` does. Such a connection
    /// is protected only against passive listeners.
    ///
    /// # Errors
    /// The key store cannot be used, or no cipher suite is left.
    pub fn without_verification(options: &TlsOptions) -> Result<TlsConnector, TlsSetupFault> {
        let verifier = OfServers { trust: None, verifies_host: false };
        let config = config_with(&Credentials::load(options)?, verifier)?;
        Ok(TlsConnector(Arc::new(Mutex::new((config, None)))))
    }

    /// Makes new connections use the certificates of `other`.
    pub fn replace(&self, other: &TlsConnector) {
        let config = other.0.lock().clone();
        *self.0.lock() = config;
    }

    /// Performs the handshake on a new connection to `host`, a name or an IP address. The caller limits the time.
    ///
    /// # Errors
    /// [`HandshakeFault`]. In TLS 1.3, a server's refusal of this side's certificate is an error of the first read.
    pub async fn connect(&self, stream: Stream, host: &str) -> Result<Stream, HandshakeFault> {
        let stream = handshake::perform(stream, self.begin(host)?, None).await?;
        self.check_revocation(stream.peer_certificates()).await.map(|()| stream)
    }

    /// Like [`TlsConnector::connect`], on any stream.
    ///
    /// # Errors
    /// [`HandshakeFault`]
    pub async fn connect_over<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        stream: S,
        host: &str,
    ) -> Result<Layered<S>, HandshakeFault> {
        let stream = Layered::connect(stream, self.begin(host)?).await?;
        self.check_revocation(stream.peer_certificates()).await.map(|()| stream)
    }

    async fn check_revocation(&self, sent: Vec<CertificateDer<'static>>) -> Result<(), HandshakeFault> {
        let Some(revocation) = self.0.lock().1.clone() else { return Ok(()) };
        Box::pin(revocation.check(&sent, Purpose::Server)).await
    }

    fn begin(&self, host: &str) -> Result<rustls::Connection, HandshakeFault> {
        let config = self.0.lock().0.clone();
        Ok(ClientConnection::new(config, server_name(host)).map_err(HandshakeFault::Protocol)?.into())
    }
}

pub(super) fn config(
    credentials: &Credentials,
    verifies_host: bool,
) -> Result<Arc<ClientConfig>, TlsSetupFault> {
    config_with(credentials, OfServers { trust: Some(credentials.trust()?), verifies_host })
}

fn config_with(credentials: &Credentials, verifier: OfServers) -> Result<Arc<ClientConfig>, TlsSetupFault> {
    let mut config = ClientConfig::builder_with_provider(credentials.suites.provider.clone())
        .with_protocol_versions(&credentials.suites.versions_from(java_options().clients_need_tls_13)?)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_client_cert_resolver(credentials.keys.clone());
    // Sessions are stored by host name, but the listeners of one host have different certificates.
    config.resumption = Resumption::disabled();
    Ok(Arc::new(config))
}

/// A host that is no valid name becomes the address 0.0.0.0, which is not sent, and which matches no certificate.
pub(super) fn server_name(host: &str) -> ServerName<'static> {
    let host = host.trim_start_matches('[').trim_end_matches(']');
    let without_zone = host.split_once('%').map_or(host, |(address, _)| address);
    ServerName::try_from(without_zone.to_owned()).unwrap_or(Ipv4Addr::UNSPECIFIED.into())
}

impl fmt::Debug for TlsConnector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TlsConnector")
    }
}
