//! What the clients of HTTP share: TLS settings, and the kinds of their errors.

use klamm_config::tls::TlsOptions;
use klamm_connect_api::{Failure, Settings};
use klamm_http::client::{FetchFault, Url};
use klamm_transport::TlsConnector;

/// Reads the settings whose names are `prefix` and one of Kafka's `ssl.*`. Opens no file.
pub fn tls_options(settings: &Settings, prefix: &str) -> Result<TlsOptions, Failure> {
    TlsOptions::from_properties(&settings.with_prefix(prefix))
        .map_err(|fault| Failure::fatal(format!("the settings {prefix}ssl.* are invalid: {fault}")))
}

/// Reads the key store and the trust store.
pub fn tls_connector(options: &TlsOptions) -> Result<TlsConnector, Failure> {
    klamm_http::client::connector(options)
        .map_err(|fault| Failure::fatal(format!("cannot set up TLS: {fault}")))
}

/// The failure of a request that has got no response. The message leaves out the URL's query, which may
/// contain a secret.
pub fn no_response(url: &Url, fault: &FetchFault) -> Failure {
    let message = format!("the request to {url} has failed: {fault}");
    if fault.is_retriable() { Failure::transient(message) } else { Failure::fatal(message) }
}

/// Whether the same request may succeed later.
pub fn is_temporary(status: u16) -> bool {
    matches!(status, 408 | 429 | 500 | 502..=599)
}
