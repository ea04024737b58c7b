//! The connection as hyper sees it, and what has happened on it during one request.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use klamm_base::lock::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, sleep_until};

use crate::duplex::Duplex;

/// What has happened on the connection during one request.
pub struct Activity(Mutex<State>);

struct State {
    /// When the last byte was sent or received.
    last_at: Instant,
    request: RequestState,
    has_received: bool,
    /// The first error of the connection. hyper only lends its errors, and callers need the cause of a refusal by TLS.
    error: Option<io::Error>,
}

impl State {
    /// The server may have sent its reason before it closed the connection. So the write never ends, and the read
    /// decides the result.
    fn fail_request<T>(&mut self, error: io::Error) -> Poll<T> {
        self.request = RequestState::Failed;
        self.error.get_or_insert(error);
        Poll::Pending
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum RequestState {
    NotBegun,
    Sending,
    Sent,
    Failed,
}

impl Activity {
    pub fn begin() -> Arc<Activity> {
        let state = State {
            last_at: Instant::now(),
            request: RequestState::NotBegun,
            has_received: false,
            error: None,
        };
        Arc::new(Activity(Mutex::new(state)))
    }

    /// Whether a byte of the response has arrived.
    pub fn has_received(&self) -> bool {
        self.0.lock().has_received
    }

    /// Whether the whole request has been sent.
    pub fn has_sent(&self) -> bool {
        self.0.lock().request == RequestState::Sent
    }

    pub fn take_error(&self) -> Option<io::Error> {
        self.0.lock().error.take()
    }

    /// Ends when no byte has been sent or received for `limit`.
    pub async fn silence(&self, limit: Duration) {
        loop {
            let last_at = self.0.lock().last_at;
            match last_at.checked_add(limit) {
                Some(deadline) => sleep_until(deadline).await,
                None => std::future::pending().await,
            }
            if self.0.lock().last_at == last_at {
                return;
            }
        }
    }
}

pub struct Socket {
    pub stream: Box<dyn Duplex>,
    pub activity: Arc<Activity>,
}

impl AsyncRead for Socket {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Socket { stream, activity } = self.get_mut();
        let mut state = activity.0.lock();
        // hyper takes bytes that arrive before its request for an error, but an overloaded proxy responds that early.
        if state.request == RequestState::NotBegun {
            return Poll::Pending;
        }
        let before = buffer.filled().len();
        if let Err(error) = ready!(Pin::new(stream).poll_read(cx, buffer)) {
            let kind = error.kind();
            state.error.get_or_insert(error);
            return Poll::Ready(Err(kind.into()));
        }
        if buffer.filled().len() > before {
            state.has_received = true;
            state.last_at = Instant::now();
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Socket {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let Socket { stream, activity } = self.get_mut();
        let mut state = activity.0.lock();
        match state.request {
            RequestState::Failed => return Poll::Pending,
            // From now on, the read can proceed.
            RequestState::NotBegun => cx.waker().wake_by_ref(),
            RequestState::Sending | RequestState::Sent => {}
        }
        state.request = RequestState::Sending;
        match ready!(Pin::new(stream).poll_write_vectored(cx, slices)) {
            Ok(count) => {
                state.last_at = Instant::now();
                Poll::Ready(Ok(count))
            }
            Err(error) => state.fail_request(error),
        }
    }

    /// hyper flushes when it has written all that it has, which is the whole request.
    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let Socket { stream, activity } = self.get_mut();
        let mut state = activity.0.lock();
        if state.request == RequestState::Failed {
            return Poll::Pending;
        }
        if let Err(error) = ready!(Pin::new(stream).poll_flush(cx)) {
            return state.fail_request(error);
        }
        if state.request == RequestState::Sending {
            state.request = RequestState::Sent;
        }
        Poll::Ready(Ok(()))
    }

    /// The connection is closed when it is dropped.
    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}
