//! Opens the stream to a node: TCP, or what a [`Connector`] returns, and TLS on top of either.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpSocket, TcpStream};

use super::options::ConnectionOptions;
use crate::address::Address;
use crate::fault::ClientFault;
use crate::fault::authentication::AuthenticationFault;
use crate::runtime::BoxFuture;
use crate::runtime::concurrent::first_ok;
use crate::security::tls::{self, TlsConnector};

/// Delay after which the next IP address of a host is tried in parallel (RFC 8305).
const NEXT_IP_DELAY: Duration = Duration::from_millis(250);

/// The bytes of a connection.
pub trait Transport: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Transport for T {}

/// The result of a [`Connector`].
pub type Connecting<'a> = Pin<Box<dyn Future<Output = io::Result<Box<dyn Transport>>> + Send + 'a>>;

/// Replaces name resolution and TCP.
pub trait Connector: Send + Sync {
    fn connect<'a>(&'a self, address: &'a Address) -> Connecting<'a>;
}

/// The future is boxed, so that TLS is not compiled again in each crate that opens connections.
pub fn dial<'a>(
    address: &'a Address,
    options: &'a ConnectionOptions,
    connector: Option<&'a dyn Connector>,
    tls: Option<&'a TlsConnector>,
) -> BoxFuture<'a, Result<Box<dyn Transport>, ClientFault>> {
    Box::pin(open_transport(address, options, connector, tls))
}

async fn open_transport(
    address: &Address,
    options: &ConnectionOptions,
    connector: Option<&dyn Connector>,
    tls: Option<&TlsConnector>,
) -> Result<Box<dyn Transport>, ClientFault> {
    match (connector, tls) {
        (None, None) => Ok(Box::new(connect(address, options).await?)),
        (None, Some(tls)) => {
            Ok(Box::new(tls::on_socket(tls, connect(address, options).await?, address).await?))
        }
        (Some(connector), tls) => {
            let stream = connector.connect(address).await.map_err(|error| unreachable(address, error))?;
            let Some(tls) = tls else { return Ok(stream) };
            Ok(Box::new(tls::on_stream(tls, stream, address).await?))
        }
    }
}

/// Connects to the first IP address of the host that accepts a connection.
///
/// # Errors
/// [`ClientFault::Unresolvable`], [`ClientFault::Unreachable`]
pub async fn connect(address: &Address, options: &ConnectionOptions) -> Result<TcpStream, ClientFault> {
    let resolved = tokio::net::lookup_host((address.host.as_str(), address.port)).await;
    let resolved = resolved
        .map_err(|source| ClientFault::Unresolvable { address: address.clone(), source: Arc::new(source) })?;
    let attempts = resolved.map(|ip| connect_to(ip, options)).collect();
    let connected = first_ok(attempts, NEXT_IP_DELAY).await;
    connected.map_err(|error| unreachable(address, error.unwrap_or(io::ErrorKind::AddrNotAvailable.into())))
}

/// The buffers get their sizes first, because the window of TCP depends on them.
async fn connect_to(ip: SocketAddr, options: &ConnectionOptions) -> io::Result<TcpStream> {
    let socket = if ip.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    // Linux limits a size that is too large. macOS can refuse it, and then adapts the buffer to the traffic.
    if let Some(Err(error)) = options.send_buffer_bytes.map(|bytes| socket.set_send_buffer_size(bytes)) {
        tracing::warn!(%error, "the operating system refuses send.buffer.bytes; using its default");
    }
    if let Some(Err(error)) = options.receive_buffer_bytes.map(|bytes| socket.set_recv_buffer_size(bytes)) {
        tracing::warn!(%error, "the operating system refuses receive.buffer.bytes; using its default");
    }
    let stream = socket.connect(ip).await?;
    // Sends small requests without delay. The connection also works without this option.
    let _ = stream.set_nodelay(true);
    Ok(stream)
}

pub fn unreachable(address: &Address, error: io::Error) -> ClientFault {
    ClientFault::Unreachable { address: address.clone(), source: Arc::new(error) }
}

/// The fault if a node has answered a request in plaintext with an alert or a handshake of TLS.
pub fn tls_required(address: &Address, first_bytes: &[u8]) -> Option<ClientFault> {
    let cause = "the listener uses TLS and the client does not; set security.protocol to SSL or SASL_SSL";
    let fault =
        || ClientFault::unauthenticated(address, AuthenticationFault::Tls { cause: cause.to_owned() });
    matches!(first_bytes, [0x15 | 0x16, 3, 0..=4, ..]).then(fault)
}
