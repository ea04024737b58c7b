//! The network between one instance and the broker.

use std::io;

use klamm_client::Connector;
use tokio::io::DuplexStream;
use tokio::net::TcpStream;
use tokio::sync::watch;

/// For `Config::connector`.
#[derive(Clone, Default)]
pub struct Link {
    is_cut: watch::Sender<bool>,
}

impl Link {
    /// Closes all connections, and refuses new ones.
    pub fn cut(&self) {
        self.is_cut.send_replace(true);
    }

    pub fn repair(&self) {
        self.is_cut.send_replace(false);
    }
}

impl Connector for Link {
    type Stream = DuplexStream;

    async fn connect(&self, host: &str, port: u16) -> io::Result<DuplexStream> {
        let mut is_cut = self.is_cut.subscribe();
        if *is_cut.borrow() {
            return Err(io::ErrorKind::ConnectionRefused.into());
        }
        let mut broker = TcpStream::connect((host, port)).await?;
        broker.set_nodelay(true)?;
        let (near, mut far) = tokio::io::duplex(1 << 16);
        tokio::spawn(async move {
            tokio::select! {
                biased;
                _ = is_cut.wait_for(|is_cut| *is_cut) => {}
                _ = tokio::io::copy_bidirectional(&mut far, &mut broker) => {}
            }
        });
        Ok(near)
    }
}
