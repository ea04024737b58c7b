//! What server and client need of a connection.

use tokio::io::{AsyncRead, AsyncWrite};

/// A connection in both directions. As a trait object, it lets hyper be compiled once for sockets and for tests.
pub trait Duplex: AsyncRead + AsyncWrite + Send + Sync + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Sync + Unpin> Duplex for T {}
