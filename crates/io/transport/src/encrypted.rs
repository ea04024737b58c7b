//! A socket with its TLS session.

use klamm_base::lock::Mutex;
use tokio::net::TcpStream;

use crate::session::Session;

#[derive(Debug)]
pub struct Encrypted {
    pub tcp: TcpStream,
    /// Both directions use it. They run in one task, so the lock is never contended.
    pub session: Mutex<Session>,
}

/// Ends the session properly if the socket has room: OpenSSL reports any other end as an error.
impl Drop for Encrypted {
    fn drop(&mut self) {
        let mut session = self.session.lock();
        session.close();
        let _ = session.try_flush(&self.tcp);
    }
}
