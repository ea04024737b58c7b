//! The client's side of TLS on any stream, for example one through a proxy. [`Stream`](crate::Stream) is the same for a
//! socket.

use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use rustls::pki_types::CertificateDer;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadBuf};

use super::handshake::{READ_BYTES, advance, received};
use crate::handshake_fault::HandshakeFault;
use crate::session::Session;

/// An encrypted stream. Written bytes may stay in its buffer until it is flushed.
#[derive(Debug)]
pub struct Layered<S> {
    inner: S,
    session: Session,
}

impl<S: AsyncRead + AsyncWrite + Unpin> Layered<S> {
    pub(super) async fn connect(inner: S, tls: rustls::Connection) -> Result<Layered<S>, HandshakeFault> {
        let mut stream = Layered { inner, session: Session::new(tls) };
        let shaken = stream.handshake().await;
        if shaken.is_err() {
            // The alert, if the stream has room for it.
            let _ = poll_fn(|cx| Poll::Ready(Pin::new(&mut stream).poll_flush(cx))).await;
        }
        shaken.map(|()| stream)
    }

    pub(super) fn peer_certificates(&self) -> Vec<CertificateDer<'static>> {
        self.session.peer_certificates()
    }

    async fn handshake(&mut self) -> Result<(), HandshakeFault> {
        let mut buffer = vec![0; READ_BYTES];
        let mut is_first = true;
        loop {
            self.flush().await?;
            if !self.session.is_handshaking() {
                return Ok(());
            }
            let read = self.inner.read(&mut buffer).await.map(|count| &buffer[..count]);
            advance(&mut self.session, received(read, is_first)?, is_first)?;
            is_first = false;
        }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Layered<S> {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, out: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let Layered { inner, session } = self.get_mut();
        session.poll_read(Pin::new(inner), cx, out)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Layered<S> {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let Layered { inner, session } = self.get_mut();
        ready!(session.poll_drain(Pin::new(inner), cx))?;
        Poll::Ready(session.encrypt(bytes))
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let Layered { inner, session } = self.get_mut();
        ready!(session.poll_drain(Pin::new(&mut *inner), cx))?;
        Pin::new(inner).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.session.close();
        ready!(self.as_mut().poll_flush(cx))?;
        Pin::new(&mut self.inner).poll_shutdown(cx)
    }
}
