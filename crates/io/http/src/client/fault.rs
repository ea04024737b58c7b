//! Why a request has no response.

use std::fmt;
use std::io;
use std::time::Duration;

use klamm_transport::HandshakeFault;

/// `Display` does not name the URL; the caller knows the setting that it comes from.
#[derive(Debug)]
pub enum FetchFault {
    /// The text is not a URL that this client can request, for this reason.
    InvalidUrl(&'static str),
    /// The target is longer than 64 KiB, or the name of a field is no token.
    InvalidRequest,
    /// The URL begins with `https`, and the request has no connector.
    NoTlsSettings,
    /// The connection or its TLS handshake has failed.
    Connection(io::Error),
    /// The proxy has refused a tunnel.
    Proxy {
        status: u16,
    },
    /// A SOCKS5 proxy has refused the login or the server's address, for this reason.
    Socks(String),
    TimedOut(Duration),
    /// The connection ended before the response was complete.
    Incomplete,
    /// This part of the response is not HTTP/1.1.
    Malformed(&'static str),
    TooLarge {
        bytes_max: usize,
    },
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

impl fmt::Display for FetchFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FetchFault::InvalidUrl(reason) => write!(f, "invalid URL: {reason}"),
            FetchFault::InvalidRequest => {
                f.write_str("the URL is too long, or the name of a header field is invalid")
            }
            FetchFault::NoTlsSettings => f.write_str("https needs TLS settings"),
            FetchFault::Connection(error) => error.fmt(f),
            FetchFault::Proxy { status } => {
                write!(f, "the proxy has responded with status {status}")
            }
            FetchFault::Socks(reason) => write!(f, "the SOCKS5 proxy has refused the connection: {reason}"),
            FetchFault::TimedOut(limit) => write!(f, "no response within {} ms", limit.as_millis()),
            FetchFault::Incomplete => f.write_str("the connection ended before the response was complete"),
            FetchFault::Malformed(part) => write!(f, "the response is not valid HTTP: malformed {part}"),
            FetchFault::TooLarge { bytes_max } => write!(f, "the response is larger than {bytes_max} bytes"),
        }
    }
}

impl std::error::Error for FetchFault {}
