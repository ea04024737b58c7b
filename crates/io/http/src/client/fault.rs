//! Why a request has no response.

use std::io;
use std::time::Duration;

use klamm_transport::HandshakeFault;

/// `Display` does not name the URL; the caller knows the setting that it comes from.
#[derive(Debug, thiserror::Error)]
pub enum FetchFault {
    /// The text is not a URL that this client can request, for this reason.
    #[error("invalid URL: {0}")]
    InvalidUrl(&'static str),
    /// The target is longer than 64 KiB, or the name of a field is no token.
    #[error("the URL is too long, or the name of a header field is invalid")]
    InvalidRequest,
    /// The URL begins with `https`, and the request has no connector.
    #[error("https needs TLS settings")]
    NoTlsSettings,
    /// The connection or its TLS handshake has failed.
    #[error("{0}")]
    Connection(io::Error),
    /// The proxy has refused a tunnel.
    #[error("the proxy has responded with status {status}")]
    Proxy { status: u16 },
    /// A SOCKS5 proxy has refused the login or the server's address, for this reason.
    #[error("the SOCKS5 proxy has refused the connection: {0}")]
    Socks(String),
    #[error("no response within {} ms", .0.as_millis())]
    TimedOut(Duration),
    /// The connection ended before the response was complete.
    #[error("the connection ended before the response was complete")]
    Incomplete,
    /// This part of the response is not HTTP/1.1.
    #[error("the response is not valid HTTP: malformed {0}")]
    Malformed(&'static str),
    #[error("the response is larger than {bytes_max} bytes")]
    TooLarge { bytes_max: usize },
}

impl FetchFault {
    /// Whether a later attempt may succeed.
    pub fn is_retriable(&self) -> bool {
        match self {
            FetchFault::Connection(error) => {
                HandshakeFault::of(error).is_none_or(HandshakeFault::is_retriable)
            }
            FetchFault::TimedOut(_) | FetchFault::Incomplete => true,
            FetchFault::Proxy { status } => *status >= 500,
            _ => false,
        }
    }
}

impl From<io::Error> for FetchFault {
    fn from(error: io::Error) -> FetchFault {
        FetchFault::Connection(error)
    }
}
