//! Performs the handshake of either side on a socket.

use std::io;
use std::time::Duration;

use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

use super::queue::{HandshakeQueue, Share};
use crate::handshake_fault::HandshakeFault;
use crate::session::Session;
use crate::stream::Stream;

/// Maximum size of one read. The other side's first requests may follow its last message.
pub(super) const READ_BYTES: usize = 4096;

/// Maximum time for which a server keeps a refused connection open. Closing it with unread bytes would reset it, and the
/// client would see that instead of the alert.
const LINGER: Duration = Duration::from_millis(200);

/// Maximum number of reads in that time.
const LINGER_READS_MAX: usize = 16;

/// The alert of TLS 1.2 for a client without a certificate (RFC 5246, 7.4.6), before anything is encrypted. rustls would send
/// `certificate_required`, which exists only in TLS 1.3.
const HANDSHAKE_FAILURE: [u8; 7] = [0x15, 3, 3, 0, 2, 2, 40];

/// Servers pass their `queue`.
pub async fn perform(
    stream: Stream,
    tls: rustls::Connection,
    queue: Option<&HandshakeQueue>,
) -> Result<Stream, HandshakeFault> {
    let mut tcp = stream.into_tcp()?;
    let mut session = Session::new(tls);
    let mut share = Share::new(queue);
    let Err(fault) = exchange(&tcp, &mut session, &mut share).await else {
        return Ok(Stream::encrypted(tcp, session));
    };
    // The alert, if the socket has room for it.
    let _ = match fault {
        HandshakeFault::Protocol(rustls::Error::NoCertificatesPresented) if session.is_tls_12() => {
            tcp.try_write(&HANDSHAKE_FAILURE).map(drop)
        }
        _ => session.try_flush(&tcp),
    };
    drop((session, share));
    if queue.is_some() && !fault.is_retriable() {
        let _ = tokio::time::timeout(LINGER, linger(&mut tcp)).await;
    }
    Err(fault)
}

async fn exchange(
    tcp: &TcpStream,
    session: &mut Session,
    share: &mut Share<'_>,
) -> Result<(), HandshakeFault> {
    loop {
        std::future::poll_fn(|cx| session.poll_flush(tcp, cx)).await?;
        if !session.is_handshaking() {
            return Ok(());
        }
        let is_first = share.received == 0;
        let bytes = received(read(tcp).await, is_first)?;
        share.admit(bytes.len()).await?;
        advance(session, &bytes, is_first)?;
    }
}

/// The bytes of a read; the end of the connection is a fault.
pub(super) fn received<B: AsRef<[u8]>>(read: io::Result<B>, is_first: bool) -> Result<B, HandshakeFault> {
    match read {
        Ok(bytes) if !bytes.as_ref().is_empty() => Ok(bytes),
        Err(error) if error.kind() != io::ErrorKind::ConnectionReset => Err(error.into()),
        _ => Err(HandshakeFault::Closed { is_silent: is_first }),
    }
}

pub(super) fn advance(session: &mut Session, bytes: &[u8], is_first: bool) -> Result<(), HandshakeFault> {
    match session.continue_handshake(bytes) {
        Err(_) if is_first && !matches!(bytes[0], 0x15 | 0x16) => Err(HandshakeFault::NotTls),
        other => other,
    }
}

/// Empty at the end. Holds no buffer while it waits.
async fn read(tcp: &TcpStream) -> io::Result<Vec<u8>> {
    loop {
        tcp.readable().await?;
        let mut buffer = [0; READ_BYTES];
        match tcp.try_read(&mut buffer) {
            Ok(count) => return Ok(buffer[..count].to_vec()),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            Err(error) => return Err(error),
        }
    }
}

async fn linger(tcp: &mut TcpStream) -> io::Result<()> {
    tcp.shutdown().await?;
    for _ in 0..LINGER_READS_MAX {
        if read(tcp).await?.is_empty() {
            break;
        }
    }
    Ok(())
}
