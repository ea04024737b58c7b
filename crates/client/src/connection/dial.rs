//! Opens the TCP connection to a node, and encrypts it.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use klamm_transport::{BufferSizes, HandshakeFault, Stream, TlsConnector};

use crate::address::Address;
use crate::concurrent::first_ok;
use crate::fault::ClientFault;
use crate::security::authentication::AuthenticationFault;

/// Delay after which the next IP address of a host is tried in parallel (RFC 8305).
const NEXT_IP_DELAY: Duration = Duration::from_millis(250);

/// Connects to the first IP address of the host that accepts a connection.
pub async fn dial(
    address: &Address,
    sizes: BufferSizes,
    tls: Option<&TlsConnector>,
) -> Result<Stream, ClientFault> {
    let resolved = tokio::net::lookup_host((address.host.as_str(), address.port)).await;
    let resolved = resolved
        .map_err(|source| ClientFault::Unresolvable { address: address.clone(), source: Arc::new(source) })?;
    let attempts = resolved.map(|ip| connect_to(ip, sizes)).collect();
    let stream = first_ok(attempts, NEXT_IP_DELAY).await.map_err(|error| {
        let source = error.unwrap_or_else(|| io::ErrorKind::AddrNotAvailable.into());
        ClientFault::Unreachable { address: address.clone(), source: Arc::new(source) }
    })?;
    match tls {
        Some(tls) => {
            tls.connect(stream, &address.host).await.map_err(|fault| handshake_fault(address, &fault))
        }
        None => Ok(stream),
    }
}

async fn connect_to(ip: SocketAddr, sizes: BufferSizes) -> io::Result<Stream> {
    let stream = Stream::connect(ip, sizes).await?;
    // Sends small requests without delay. The connection also works without this option.
    let _ = stream.set_nodelay();
    Ok(stream)
}

/// A listener without TLS only closes the connection, as a node does that stops. This fault is therefore retriable.
pub fn handshake_fault(address: &Address, fault: &HandshakeFault) -> ClientFault {
    if !fault.is_retriable() {
        return ClientFault::unauthenticated(address, AuthenticationFault::Tls { cause: fault.to_string() });
    }
    let cause = match fault {
        HandshakeFault::Io(_) => format!("{fault}; the listener may not use TLS (security.protocol)"),
        _ => fault.to_string(),
    };
    let source = Arc::new(io::Error::new(io::ErrorKind::ConnectionAborted, cause));
    ClientFault::Unreachable { address: address.clone(), source }
}

/// The node has answered a request in plaintext with a TLS record.
pub fn tls_required(address: &Address) -> ClientFault {
    let cause = "the listener uses TLS and the client does not; set security.protocol to SSL or SASL_SSL";
    ClientFault::unauthenticated(address, AuthenticationFault::Tls { cause: cause.to_owned() })
}
