//! Clients that open one connection after the other.

use std::io;
use std::thread;
use std::time::{Duration, Instant};

use super::connection::Connection;
use super::requests::ping;

/// Runs `clients` clients for `time`; returns the number of connections that they opened and closed.
pub fn repeat(port: u16, clients: usize, time: Duration) -> io::Result<usize> {
    let frame = ping();
    let began = Instant::now();
    let client = || {
        let mut count = 0;
        while began.elapsed() < time {
            let mut connection = Connection::open(port)?;
            // In TLS 1.3 the client finishes first. A response shows that the server has finished too.
            connection.ask(&frame)?;
            connection.socket.close()?;
            count += 1;
        }
        Ok(count)
    };
    thread::scope(|scope| {
        let threads: Vec<_> = (0..clients).map(|_| scope.spawn(client)).collect();
        threads.into_iter().map(|thread| thread.join().expect("no load panics")).sum()
    })
}
