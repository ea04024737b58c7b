//! A connection without a runtime, which can move to another thread.

use std::io;

use tokio::net::TcpStream;

use crate::stream::Stream;

pub struct Detached {
    tcp: std::net::TcpStream,
}

impl Detached {
    /// Continues the connection on the runtime of this thread.
    ///
    /// # Errors
    /// The runtime cannot observe the socket.
    pub fn attach(self) -> io::Result<Stream> {
        TcpStream::from_std(self.tcp).map(Stream::from)
    }
}

impl Stream {
    /// Removes the connection from its runtime.
    ///
    /// # Errors
    /// The runtime cannot release the socket, or the connection is encrypted already.
    pub fn detach(self) -> io::Result<Detached> {
        Ok(Detached { tcp: self.into_tcp()?.into_std()? })
    }
}
