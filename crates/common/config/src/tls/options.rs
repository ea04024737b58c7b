//! The `ssl.*` properties of one side of connections. Kafka: `SslConfigs`.

use super::source::{Source, invalid};
use super::stores::{KeyStore, TrustStore};
use crate::fault::{ConfigFault, SecurityFault};
use crate::properties::Properties;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TlsVersion {
    Tls12,
    Tls13,
}

impl TlsVersion {
    /// The name in `ssl.enabled.protocols`.
    pub fn name(self) -> &'static str {
        match self {
            TlsVersion::Tls12 => "TLSv1.2",
            TlsVersion::Tls13 => "TLSv1.3",
        }
    }
}

const ALL_VERSIONS: [TlsVersion; 2] = [TlsVersion::Tls12, TlsVersion::Tls13];

/// Names that old files list beside the others. Java knows them, and has disabled them too.
const OBSOLETE_VERSIONS: [&str; 4] = ["SSLv2Hello", "SSLv3", "TLSv1", "TLSv1.1"];

/// `ssl.client.auth`
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientAuth {
    None,
    /// A client may present no certificate, but not an invalid one.
    Requested,
    Required,
}

/// The TLS options of a client or of a listener. The default trusts the system's certificates and verifies host names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsOptions {
    pub key_store: Option<KeyStore>,
    /// `None` stands for the certificates that the operating system trusts.
    pub trust_store: Option<TrustStore>,
    /// The enabled versions, at least one.
    pub versions: Vec<TlsVersion>,
    /// Java's names in the order of preference; empty allows all.
    pub cipher_suites: Vec<String>,
    /// Whether a server's certificate must be for the host that the client has connected to.
    pub verifies_host: bool,
    /// Whether clients need a certificate; applies only to listeners.
    pub client_auth: ClientAuth,
}

impl Default for TlsOptions {
    fn default() -> TlsOptions {
        TlsOptions {
            key_store: None,
            trust_store: None,
            versions: ALL_VERSIONS.to_vec(),
            cipher_suites: Vec::new(),
            verifies_host: true,
            client_auth: ClientAuth::None,
        }
    }
}

impl TlsOptions {
    /// Reads the `ssl.*` properties and ignores all others. Opens no file.
    ///
    /// # Errors
    /// A value is invalid, or the settings of a store contradict each other.
    pub fn from_properties(properties: &Properties) -> Result<TlsOptions, ConfigFault> {
        Ok(TlsOptions::read(Source { properties, prefix: "" })?)
    }

    /// Like [`TlsOptions::from_properties`], for properties that may have the prefix of a listener.
    pub fn read(source: Source<'_>) -> Result<TlsOptions, SecurityFault> {
        check_engine(source)?;
        let cipher_suites = source.list("ssl.cipher.suites").unwrap_or_default();
        Ok(TlsOptions {
            key_store: KeyStore::read(source)?,
            trust_store: TrustStore::read(source)?,
            versions: versions(source)?,
            cipher_suites: cipher_suites.into_iter().map(str::to_owned).collect(),
            verifies_host: verifies_host(source)?,
            client_auth: client_auth(source)?,
        })
    }
}

fn check_engine(source: Source<'_>) -> Result<(), SecurityFault> {
    match source.filled("ssl.engine.factory.class") {
        None | Some("org.apache.kafka.common.security.ssl.DefaultSslEngineFactory") => Ok(()),
        Some(_) => {
            Err(SecurityFault::new("ssl.engine.factory.class is refused: Java plug-ins cannot be loaded")
                .with_advice("remove the line, and name the stores in ssl.keystore.* and ssl.truststore.*"))
        }
    }
}

fn versions(source: Source<'_>) -> Result<Vec<TlsVersion>, SecurityFault> {
    const NAME: &str = "ssl.enabled.protocols";
    let Some(names) = source.list(NAME) else { return Ok(ALL_VERSIONS.to_vec()) };
    if names.is_empty() {
        let is_limited = source.text("ssl.protocol") == Some(TlsVersion::Tls12.name());
        return Ok(if is_limited { vec![TlsVersion::Tls12] } else { ALL_VERSIONS.to_vec() });
    }
    let is_known =
        |name: &&str| OBSOLETE_VERSIONS.contains(name) || ALL_VERSIONS.iter().any(|v| v.name() == *name);
    let versions: Vec<_> =
        ALL_VERSIONS.into_iter().filter(|version| names.contains(&version.name())).collect();
    if versions.is_empty() || !names.iter().all(is_known) {
        return Err(invalid(NAME, &names.join(","), "The supported versions are TLSv1.2 and TLSv1.3"));
    }
    Ok(versions)
}

fn verifies_host(source: Source<'_>) -> Result<bool, SecurityFault> {
    const NAME: &str = "ssl.endpoint.identification.algorithm";
    match source.text(NAME) {
        None => Ok(true),
        Some("") => Ok(false),
        Some(text) if ["https", "ldap", "ldaps"].iter().any(|known| known.eq_ignore_ascii_case(text)) => {
            Ok(true)
        }
        Some(text) => Err(invalid(NAME, text, "String must be https, or empty to accept any host name")),
    }
}

fn client_auth(source: Source<'_>) -> Result<ClientAuth, SecurityFault> {
    const NAME: &str = "ssl.client.auth";
    let text = source.text(NAME).unwrap_or("none");
    match text.to_ascii_lowercase().as_str() {
        "none" => Ok(ClientAuth::None),
        "requested" => Ok(ClientAuth::Requested),
        "required" => Ok(ClientAuth::Required),
        _ => Err(invalid(NAME, text, "String must be one of: required, requested, none")),
    }
}
