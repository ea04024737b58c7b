//! The two directions of a connection, for a task that reads and writes at the same time.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use klamm_base::lock::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::tcp;

use crate::session::Session;

pub struct ReadHalf<'a> {
    pub(crate) tcp: tcp::ReadHalf<'a>,
    pub(crate) session: Option<&'a Mutex<Session>>,
}

/// After `Pending`, the next write must begin with the same bytes: a part of them may be encrypted already.
pub struct WriteHalf<'a> {
    pub(crate) tcp: tcp::WriteHalf<'a>,
    pub(crate) session: Option<&'a Mutex<Session>>,
}

impl AsyncRead for ReadHalf<'_> {
    #[inline]
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match self.session {
            None => Pin::new(&mut self.tcp).poll_read(cx, buffer),
            Some(session) => session.lock().poll_read(Pin::new(&mut self.tcp), cx, buffer),
        }
    }
}

impl AsyncWrite for WriteHalf<'_> {
    #[inline]
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        match self.session {
            None => Pin::new(&mut self.tcp).poll_write(cx, bytes),
            Some(session) => session.lock().poll_write(self.tcp.as_ref(), cx, bytes),
        }
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.tcp).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if let Some(session) = self.session {
            let mut session = session.lock();
            session.close();
            ready!(session.poll_flush(self.tcp.as_ref(), cx))?;
        }
        Pin::new(&mut self.tcp).poll_shutdown(cx)
    }
}
