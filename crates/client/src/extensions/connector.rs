//! Connections that are not plain TCP.

use std::io;

use klamm_client_core::Address;
use klamm_client_core::connection::{self, Connecting, Transport};
use tokio::io::{AsyncRead, AsyncWrite};

/// Opens the streams to brokers in place of name resolution and TCP: through a proxy or a tunnel, or to other addresses than
/// the advertised ones. The client adds TLS and SASL, and checks certificates against `host`.
///
/// Members of groups also call it on the runtime of this library's heartbeat thread. Requests for OAuth tokens do not use it.
///
/// ```
/// # async fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
/// use klamm_client::Connector;
/// use tokio::net::TcpStream;
///
/// /// Every broker's port is forwarded to this machine.
/// struct Forwarded;
///
/// impl Connector for Forwarded {
///     type Stream = TcpStream;
///
///     async fn connect(&self, _host: &str, port: u16) -> std::io::Result<TcpStream> {
///         let stream = TcpStream::connect(("localhost", port)).await?;
///         stream.set_nodelay(true)?;
///         Ok(stream)
///     }
/// }
///
/// let config = config.connector(Forwarded);
/// # Ok(()) }
/// ```
pub trait Connector: Send + Sync + 'static {
    /// An open connection.
    type Stream: AsyncRead + AsyncWrite + Send + Unpin + 'static;

    /// Connects to a bootstrap server, or to the address that a broker advertises. The future is dropped after
    /// `socket.connection.setup.timeout.ms`. After an error, the client tries again with growing pauses.
    fn connect(&self, host: &str, port: u16) -> impl Future<Output = io::Result<Self::Stream>> + Send;
}

/// A [`Connector`] for the engine.
pub struct Adapter<C>(pub C);

impl<C: Connector> connection::Connector for Adapter<C> {
    fn connect<'a>(&'a self, address: &'a Address) -> Connecting<'a> {
        Box::pin(async {
            Ok(Box::new(self.0.connect(&address.host, address.port).await?) as Box<dyn Transport>)
        })
    }
}
