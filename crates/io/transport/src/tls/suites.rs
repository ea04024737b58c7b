//! The versions and cipher suites that the options allow.

use std::sync::Arc;

use klamm_config::tls::{TlsOptions, TlsVersion};
use rustls::crypto::{CryptoProvider, ring};
use rustls::{SupportedCipherSuite, SupportedProtocolVersion};

use super::setup_fault::TlsSetupFault;
use crate::x509::signature::provider;

#[derive(Clone)]
pub struct Suites {
    pub provider: Arc<CryptoProvider>,
    /// The versions that have at least one enabled cipher suite.
    pub versions: Vec<&'static SupportedProtocolVersion>,
}

impl Suites {
    /// Skips the suites that only Java has, such as those with CBC or without ECDHE.
    pub fn of(options: &TlsOptions) -> Result<Suites, TlsSetupFault> {
        let names = &options.cipher_suites;
        let mut suites = ring::ALL_CIPHER_SUITES.to_vec();
        if !names.is_empty() {
            suites = names
                .iter()
                .filter_map(|name| suites.iter().find(|suite| java_name(suite) == *name))
                .copied()
                .collect();
        }
        let mut versions: Vec<_> = options.versions.iter().map(|version| protocol(*version)).collect();
        suites.retain(|suite| versions.contains(&suite.version()));
        versions.retain(|version| suites.iter().any(|suite| suite.version() == *version));
        let misspelt = names.iter().find(|name| !name.starts_with("TLS_") && !name.starts_with("SSL_"));
        let problem = match misspelt {
            Some(name) => format!("{name} is not the name of a cipher suite"),
            None if suites.is_empty() => {
                "none of its suites is supported with ssl.enabled.protocols".to_owned()
            }
            None => {
                let provider = Arc::new(CryptoProvider { cipher_suites: suites, ..provider() });
                return Ok(Suites { provider, versions });
            }
        };
        let supported: Vec<String> = ring::ALL_CIPHER_SUITES.iter().map(java_name).collect();
        Err(TlsSetupFault::Setting(format!(
            "ssl.cipher.suites: {problem}; choose from {}",
            supported.join(", ")
        )))
    }

    /// The versions of one side, of which an option of Java may demand TLS 1.3.
    pub fn versions_from(
        &self,
        needs_tls_13: bool,
    ) -> Result<Vec<&'static SupportedProtocolVersion>, TlsSetupFault> {
        let mut versions = self.versions.clone();
        versions.retain(|version| !needs_tls_13 || *version == protocol(TlsVersion::Tls13));
        let cause = "an option of Java, such as -Djdk.tls.client.protocols, allows only TLSv1.3, which the ssl.* settings exclude";
        if versions.is_empty() { Err(TlsSetupFault::Setting(cause.to_owned())) } else { Ok(versions) }
    }

    /// Names of the versions, as in `ssl.enabled.protocols`.
    pub fn version_names(&self) -> Vec<&'static str> {
        let all = [TlsVersion::Tls12, TlsVersion::Tls13].into_iter();
        all.filter(|version| self.versions.contains(&protocol(*version))).map(TlsVersion::name).collect()
    }
}

fn protocol(version: TlsVersion) -> &'static SupportedProtocolVersion {
    match version {
        TlsVersion::Tls12 => &rustls::version::TLS12,
        TlsVersion::Tls13 => &rustls::version::TLS13,
    }
}

fn java_name(suite: &SupportedCipherSuite) -> String {
    suite.suite().as_str().unwrap_or_default().replacen("TLS13_", "TLS_", 1)
}
