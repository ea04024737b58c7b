//! Accepts connections and gives them to the network threads. Kafka: `SocketServer`'s `Acceptor`.

use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use klamm_node::{Connection, Principal};
use klamm_transport::{BufferSizes, Detached, Stream};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use tokio::net::TcpListener;
use tracing::warn;

use super::Listener;
use crate::admission::{Full, Gate};
use crate::connection::ConnectionLimits;
use crate::handler::Peer;
use crate::listener::descriptors::is_of_the_reserve;
use crate::logging::RateLimit;
use crate::network_thread::{Accepted, NetworkThreads};
use crate::scheduling::pool::{LimitScope, Pools};

const LOGGER: &str = "kafka.network.SocketServer";

/// Pause after an error that may last (no file descriptors, no memory). Clients wait in the backlog meanwhile.
const PAUSE: Duration = Duration::from_millis(100);

static LINES: RateLimit = RateLimit::per_second(1);

/// State that the connections of a listener share.
#[derive(Clone)]
pub struct Acceptor {
    pub listener: Listener,
    pub gate: Gate,
    pub limits: ConnectionLimits,
    pub pools: Arc<Pools>,
}

/// Accepts connections until dropped. No error ends the loop.
pub async fn accept(socket: TcpListener, acceptor: Acceptor, network_threads: Rc<NetworkThreads>) {
    let listener = &acceptor.listener;
    loop {
        acceptor.gate.room(|full| acceptor.close_idle(&socket, full)).await;
        let error = match socket.accept().await {
            // Drops the stream, which closes it: the remaining file descriptors are for log files.
            Ok((stream, _)) if is_of_the_reserve(&stream) => io::Error::other(
                "new clients wait: the remaining file descriptors are reserved for log files",
            ),
            Ok((stream, address)) => {
                acceptor.let_in(stream.into(), address, &network_threads);
                continue;
            }
            Err(error) if is_about_one_client(&error) => continue,
            Err(error) => error,
        };
        if let Some(suppressed) = LINES.admit() {
            let name = &*listener.name;
            warn!(target: LOGGER, listener = name, suppressed, "cannot accept connections: {error}");
        }
        tokio::time::sleep(PAUSE).await;
    }
}

impl Acceptor {
    /// If a client waits to be accepted, asks the network threads to close idle connections.
    fn close_idle(&self, socket: &TcpListener, full: Full) {
        let mut backlog = [PollFd::new(socket, PollFlags::IN)];
        let now = Timespec::default();
        if poll(&mut backlog, Some(&now)).is_ok_and(|ready| ready > 0) {
            if let Some(suppressed) = LINES.admit() {
                let listener = &*self.listener.name;
                warn!(target: LOGGER, listener, suppressed, "max.connections is reached; new clients wait");
            }
            let listener = (full == Full::OfListener).then(|| self.listener.name.clone());
            self.pools.close_idle(LimitScope { role: self.listener.role, listener });
        }
    }

    fn let_in(&self, stream: Stream, address: SocketAddr, network_threads: &NetworkThreads) {
        let Some(stream) = self.gate.within_quota(stream, address.ip().to_canonical()) else { return };
        let Some(ticket) = self.gate.ticket(address.ip().to_canonical()) else {
            if let Some(suppressed) = LINES.admit() {
                let listener = &*self.listener.name;
                warn!(
                    target: LOGGER, listener, suppressed,
                    "refused a connection from {}: max.connections.per.ip is reached", address.ip()
                );
            }
            return;
        };
        if let Ok(socket) = prepare(stream, &self.limits) {
            let peer = self.listener.peer(address);
            let tls = self.listener.tls.clone().map(|tls| (tls, self.listener.audit.clone()));
            network_threads.give(Accepted { socket, peer, tls, ticket, limits: self.limits });
        }
    }
}

impl Listener {
    fn peer(&self, address: SocketAddr) -> Peer {
        let name = self.name.clone();
        let ip = address.ip().to_canonical();
        let mut connection = match (&self.sasl, &self.tls) {
            (Some(sasl), _) => Connection::with_sasl(sasl.clone(), name, self.role, ip),
            // The handshake provides the principal.
            (None, Some(_)) => Connection::unauthenticated(name, self.role, ip),
            (None, None) => Connection::new(Principal::anonymous(), name, self.role, ip),
        };
        connection.client_port = address.port();
        Peer { address, connection: Arc::new(connection) }
    }
}

/// The client closed the connection before it was accepted.
fn is_about_one_client(error: &io::Error) -> bool {
    // macOS can return such a connection without its address.
    let lacks_address = error.kind() == io::ErrorKind::InvalidInput && error.raw_os_error().is_none();
    lacks_address
        || matches!(
            error.kind(),
            io::ErrorKind::ConnectionAborted | io::ErrorKind::ConnectionReset | io::ErrorKind::Interrupted
        )
}

fn prepare(stream: Stream, limits: &ConnectionLimits) -> io::Result<Detached> {
    stream.set_nodelay()?;
    stream.set_keepalive()?;
    stream.set_buffer_sizes(BufferSizes {
        send: limits.send_buffer_bytes,
        receive: limits.receive_buffer_bytes,
    })?;
    stream.detach()
}
