//! The bytes of one connection, with or without TLS.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use super::tls::Session;

pub enum Socket {
    Plain(TcpStream),
    Tls(Session),
}

impl Socket {
    /// A read fails after `read_max` without data.
    pub fn open(port: u16, read_max: Duration) -> io::Result<Socket> {
        let tcp = TcpStream::connect(("127.0.0.1", port))?;
        tcp.set_nodelay(true)?;
        tcp.set_read_timeout(Some(read_max))?;
        Ok(Session::begin(&tcp)?.map_or(Socket::Plain(tcp), Socket::Tls))
    }

    pub fn try_clone(&self) -> io::Result<Socket> {
        match self {
            Socket::Plain(tcp) => tcp.try_clone().map(Socket::Plain),
            Socket::Tls(session) => session.try_clone().map(Socket::Tls),
        }
    }

    pub fn peer_port(&self) -> io::Result<u16> {
        let tcp = match self {
            Socket::Plain(tcp) => tcp,
            Socket::Tls(session) => session.tcp(),
        };
        Ok(tcp.peer_addr()?.port())
    }

    pub fn write_all(&mut self, bytes: &[u8]) -> io::Result<()> {
        match self {
            Socket::Plain(tcp) => tcp.write_all(bytes),
            Socket::Tls(session) => session.write_all(bytes),
        }
    }

    /// Closes the connection. With TLS the server closes first, so that the client's port does not stay in `TIME_WAIT`.
    pub fn close(self) -> io::Result<()> {
        match self {
            Socket::Plain(_) => Ok(()),
            Socket::Tls(session) => session.close(),
        }
    }
}

impl Read for Socket {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            Socket::Plain(tcp) => tcp.read(buffer),
            Socket::Tls(session) => session.read(buffer),
        }
    }
}
