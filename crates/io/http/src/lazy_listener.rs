//! A listening socket of a server that starts at its first connection.

use std::io;
use std::net::TcpListener;
use std::os::fd::OwnedFd;
use std::task::{Context, Poll};

use tokio::net::TcpStream;

/// The socket as a stream: tokio's listeners cannot wait for a connection without accepting it.
pub struct LazyListener(TcpStream);

impl LazyListener {
    /// Must be called in a runtime.
    ///
    /// # Errors
    /// The runtime cannot watch the socket.
    pub fn new(socket: TcpListener) -> io::Result<LazyListener> {
        socket.set_nonblocking(true)?;
        TcpStream::from_std(OwnedFd::from(socket).into()).map(LazyListener)
    }

    /// Ready when a client waits to be accepted.
    pub fn poll_connection(&self, cx: &mut Context<'_>) -> Poll<()> {
        self.0.poll_read_ready(cx).map(drop)
    }

    /// The socket, for another runtime.
    ///
    /// # Errors
    /// The present runtime cannot release it.
    pub fn into_std(self) -> io::Result<TcpListener> {
        self.0.into_std().map(|socket| OwnedFd::from(socket).into())
    }
}
