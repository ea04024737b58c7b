//! From the files of [`SslOptions`] to a TLS connector.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use klamm_base::base64;
use klamm_config::tls::{KeyStore, Password, StoreSource, TlsOptions, TrustStore};
use klamm_transport::{TlsConnector, TlsSetupFault};

use super::error::Error;
use super::options::{SslMode, SslOptions};

/// Maximum number of bytes that are read of a file.
const FILE_BYTES_MAX: u64 = 16 << 20;
/// The first byte of a key or a certificate in DER.
const SEQUENCE: u8 = 0x30;

/// Reads the files, which blocks.
pub fn connector(ssl: &SslOptions) -> Result<TlsConnector, Error> {
    let verifies_host = ssl.mode == SslMode::VerifyFull;
    let mut options = TlsOptions { key_store: key_store(ssl)?, verifies_host, ..TlsOptions::default() };
    if !verifies_host && ssl.mode != SslMode::VerifyCa {
        return TlsConnector::without_verification(&options).map_err(explain);
    }
    if let Some(path) = &ssl.root_certificate {
        let text = as_pem("CERTIFICATE", &read("sslrootcert", path)?);
        options.trust_store = Some(TrustStore { source: StoreSource::PemText(Password::new(text)) });
    } else if !verifies_host {
        // The system's authorities sign a certificate for anyone.
        return Err(Error::Invalid(
            "sslmode=verify-ca needs sslrootcert; set it, or use verify-full".to_owned(),
        ));
    }
    TlsConnector::new(&options).map_err(explain)
}

fn key_store(ssl: &SslOptions) -> Result<Option<KeyStore>, Error> {
    let source = match &ssl.key {
        None if ssl.certificate.is_none() => return Ok(None),
        None => return Err(Error::Invalid("sslcert needs sslkey".to_owned())),
        Some(path) if path.extension().is_some_and(|end| end == "p12" || end == "pfx") => {
            StoreSource::BinaryFile { path: path.clone(), password: ssl.key_password.clone() }
        }
        Some(path) => {
            let key = read("sslkey", path)?;
            let mut text =
                as_pem(if is_encrypted(&key) { "ENCRYPTED PRIVATE KEY" } else { "PRIVATE KEY" }, &key);
            if let Some(path) = &ssl.certificate {
                text += &as_pem("CERTIFICATE", &read("sslcert", path)?);
            }
            StoreSource::PemText(Password::new(text))
        }
    };
    Ok(Some(KeyStore { source, key_password: ssl.key_password.clone() }))
}

/// An encrypted key in DER begins with its algorithm, any other with its version.
fn is_encrypted(key: &[u8]) -> bool {
    matches!(key, [_, ..=0x7f, SEQUENCE, ..] | [_, 0x81, _, SEQUENCE, ..] | [_, 0x82, _, _, SEQUENCE, ..])
}

fn as_pem(label: &str, bytes: &[u8]) -> String {
    match bytes {
        [SEQUENCE, ..] => {
            format!("-----BEGIN {label}-----\n{}\n-----END {label}-----\n", base64::encode(bytes))
        }
        _ => format!("{}\n", String::from_utf8_lossy(bytes)),
    }
}

fn read(setting: &str, path: &Path) -> Result<Vec<u8>, Error> {
    let mut bytes = Vec::new();
    match File::open(path).and_then(|file| file.take(FILE_BYTES_MAX).read_to_end(&mut bytes)) {
        Ok(_) => Ok(bytes),
        Err(error) => Err(Error::Invalid(format!("{setting}={} cannot be read: {error}", path.display()))),
    }
}

/// Names PostgreSQL's settings instead of Kafka's.
fn explain(fault: TlsSetupFault) -> Error {
    Error::Invalid(match fault {
        TlsSetupFault::Store { store: "ssl.keystore", fault, .. } => {
            format!("the client's key (sslkey, sslcert, sslpassword) {fault}")
        }
        TlsSetupFault::Store { fault, .. } => format!("the file of sslrootcert {fault}"),
        TlsSetupFault::Setting(message) => message.replace("ssl.truststore.location", "sslrootcert"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_authorities_of_the_system_are_not_trusted_without_the_host() {
        let error = connector(&SslOptions { mode: SslMode::VerifyCa, ..SslOptions::default() }).err();
        assert!(error.is_some_and(|error| error.to_string().contains("needs sslrootcert")));
    }
}
