//! A connection without a runtime, which can move to another thread.

use std::io;
use std::os::fd::AsFd;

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

    /// Moves a connection of another runtime, also an encrypted one, to the runtime of this thread.
    ///
    /// # Errors
    /// The process has no free file descriptor, or the runtime cannot observe the socket. The connection still works
    /// as long as the other runtime does.
    pub fn reattach(&mut self) -> io::Result<()> {
        // The stream has a copy while the original descriptor moves to this runtime.
        let copy = TcpStream::from_std(self.tcp().as_fd().try_clone_to_owned()?.into())?;
        let original = std::mem::replace(self.tcp_mut(), copy).into_std()?;
        *self.tcp_mut() = TcpStream::from_std(original)?;
        Ok(())
    }
}
