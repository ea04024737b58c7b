//! Loads TLS options with the means to download revocation lists, which `klamm_transport` lacks.

use std::time::Duration;

use klamm_config::tls::TlsOptions;
use klamm_transport::tls::Credentials;
use klamm_transport::{TlsConnector, TlsSetupFault, java_options};

use super::{Fetch, Url};

/// Maximum size of a revocation list.
const LIST_BYTES_MAX: usize = 32 << 20;
/// Maximum time for the connection, and for the download. A handshake waits for both.
const TIME_MAX: Duration = Duration::from_secs(4);

/// Reads the stores, which blocks. Certificates are checked for revocation if the options of Java ask for it.
///
/// # Errors
/// A store cannot be used, or no cipher suite is left.
pub fn credentials(options: &TlsOptions) -> Result<Credentials, TlsSetupFault> {
    let credentials = Credentials::load(options)?;
    Ok(match java_options().checks_revocation {
        true => credentials.with_revocation(|url| Box::pin(download(url))),
        false => credentials,
    })
}

/// # Errors
/// As [`credentials`].
pub fn connector(options: &TlsOptions) -> Result<TlsConnector, TlsSetupFault> {
    TlsConnector::with(&credentials(options)?)
}

async fn download(url: String) -> Result<Vec<u8>, String> {
    let mut fetch = Fetch::get(Url::parse(&url).map_err(|fault| fault.to_string())?);
    fetch.connect_timeout = TIME_MAX;
    fetch.timeout = TIME_MAX;
    fetch.body_bytes_max = LIST_BYTES_MAX;
    let fetched = fetch.send().await.map_err(|fault| fault.to_string())?;
    match fetched.status {
        200 => Ok(fetched.body.into()),
        status => Err(format!("the response has status {status}")),
    }
}
