//! Where keys and trusted certificates come from. Kafka: `DefaultSslEngineFactory`, whose rules these are.

use std::fmt;
use std::path::{Path, PathBuf};

use super::source::{Source, invalid};
use crate::fault::SecurityFault;

/// A password or a private key. `Debug` hides it.
#[derive(Clone, PartialEq, Eq)]
pub struct Password(String);

impl Password {
    pub fn new(text: impl Into<String>) -> Password {
        Password(text.into())
    }

    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Password {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoreSource {
    /// PEM in the settings themselves: certificates, and for a key store the key.
    PemText(Password),
    PemFile(PathBuf),
    /// JKS or PKCS12. The contents tell which, because Java opens either with both types.
    BinaryFile {
        path: PathBuf,
        password: Option<Password>,
    },
}

impl StoreSource {
    pub fn path(&self) -> Option<&Path> {
        match self {
            StoreSource::PemText(_) => None,
            StoreSource::PemFile(path) | StoreSource::BinaryFile { path, .. } => Some(path),
        }
    }
}

/// The private key and the certificates of this side.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyStore {
    pub source: StoreSource,
    /// `ssl.key.password`. Without it, the key has the password of its store.
    pub key_password: Option<Password>,
}

/// The certificates that the other side's certificate must be issued by, or be one of.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrustStore {
    pub source: StoreSource,
}

impl KeyStore {
    pub(super) fn read(source: Source<'_>) -> Result<Option<KeyStore>, SecurityFault> {
        let text = match (source.filled("ssl.keystore.key"), source.filled("ssl.keystore.certificate.chain"))
        {
            (Some(key), Some(chain)) => Some(format!("{key}\n{chain}")),
            (None, None) => None,
            (Some(_), None) => return Err(without("ssl.keystore.key", "ssl.keystore.certificate.chain")),
            (None, Some(_)) => return Err(without("ssl.keystore.certificate.chain", "ssl.keystore.key")),
        };
        let store = read_store(source, "ssl.keystore", text.map(|text| ("ssl.keystore.key", text)))?;
        if let Some(StoreSource::BinaryFile { password: None, .. }) = store {
            return Err(without("ssl.keystore.location", "ssl.keystore.password")
                .with_advice("set the password, or ssl.keystore.type=PEM if the file is PEM"));
        }
        let key_password = source.filled("ssl.key.password").map(Password::new);
        Ok(store.map(|source| KeyStore { source, key_password }))
    }
}

impl TrustStore {
    pub(super) fn read(source: Source<'_>) -> Result<Option<TrustStore>, SecurityFault> {
        const TEXT: &str = "ssl.truststore.certificates";
        let text = source.filled(TEXT).map(|text| (TEXT, text.to_owned()));
        Ok(read_store(source, "ssl.truststore", text)?.map(|source| TrustStore { source }))
    }
}

/// Reads the properties that begin with `store`. `text` is the name and value of the property with PEM text.
fn read_store(
    source: Source<'_>,
    store: &str,
    text: Option<(&str, String)>,
) -> Result<Option<StoreSource>, SecurityFault> {
    let [kind, location, password] = ["type", "location", "password"].map(|name| format!("{store}.{name}"));
    let format = source.filled(&kind).unwrap_or("JKS");
    let is_pem = format.eq_ignore_ascii_case("PEM");
    let conflict = |message: String| Err(SecurityFault::new(message));
    let has_password = source.filled(&password).is_some();
    match (text, source.filled(&location)) {
        (Some((name, _)), _) if !is_pem => {
            conflict(format!("{name} needs {kind}=PEM, but the type is {format}"))
        }
        (Some((name, _)), Some(_)) => conflict(format!("{name} and {location} are both set")),
        (None, None) if has_password => Err(without(&password, &location)),
        (None, None) => Ok(None),
        _ if is_pem && has_password => Err(SecurityFault::new(format!("{password} cannot be used with PEM"))
            .with_advice("remove it; the password of an encrypted key is ssl.key.password")),
        (Some((_, text)), None) => Ok(Some(StoreSource::PemText(Password::new(text)))),
        (None, Some(path)) if is_pem => Ok(Some(StoreSource::PemFile(path.into()))),
        (None, Some(path)) if ["JKS", "PKCS12"].iter().any(|known| known.eq_ignore_ascii_case(format)) => {
            let password = source.text(&password).map(Password::new);
            Ok(Some(StoreSource::BinaryFile { path: path.into(), password }))
        }
        (None, Some(_)) => Err(invalid(&kind, format, "String must be one of: JKS, PKCS12, PEM")
            .with_advice("convert the store with keytool -importkeystore -deststoretype PKCS12")),
    }
}

fn without(set: &str, missing: &str) -> SecurityFault {
    SecurityFault::new(format!("{set} is set, but {missing} is not"))
}
