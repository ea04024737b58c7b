//! One request on a persistent connection. The response is read while the body is still being sent, because a server may
//! refuse a request after its head.

use std::io;
use std::pin::{Pin, pin};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use klamm_transport::{ReadHalf, Stream, WriteHalf};
use tokio::io::{AsyncRead, AsyncWriteExt, ReadBuf};
use tokio::time::{Instant, sleep_until};

use super::fault::FetchFault;
use super::response::{self, Fetched};

/// What has happened on the connection during one request.
pub struct Activity {
    begin: Instant,
    /// Microseconds from `begin` until the last byte was sent or received.
    last_micros: AtomicU64,
    has_received: AtomicBool,
}

impl Activity {
    pub fn begin() -> Activity {
        Activity {
            begin: Instant::now(),
            last_micros: AtomicU64::new(0),
            has_received: AtomicBool::new(false),
        }
    }

    /// Whether a byte of the response has arrived.
    pub fn has_received(&self) -> bool {
        self.has_received.load(Relaxed)
    }

    /// Ends when no byte has been sent or received for `limit`.
    pub async fn silence(&self, limit: Duration) {
        loop {
            let last = self.last_micros.load(Relaxed);
            match self.begin.checked_add(limit.saturating_add(Duration::from_micros(last))) {
                Some(deadline) => sleep_until(deadline).await,
                None => std::future::pending().await,
            }
            if self.last_micros.load(Relaxed) == last {
                return;
            }
        }
    }

    fn advance(&self) {
        self.last_micros.store(self.begin.elapsed().as_micros() as u64, Relaxed);
    }
}

/// Sends head and body. Returns the response, and whether the connection can carry another request.
pub async fn run(
    stream: &mut Stream,
    request: [&[u8]; 2],
    body_bytes_max: usize,
    activity: &Activity,
) -> Result<(Fetched, bool), FetchFault> {
    let (input, output) = stream.split();
    let mut reading = pin!(response::read_persistent(Watched { input, activity }, body_bytes_max));
    let response = tokio::select! {
        biased;
        written = write(output, request, activity) => match written {
            Ok(()) => return reading.await,
            // The server may have sent its reason before it closed the connection.
            Err(error) => reading.await.map_err(|_| error.into()),
        },
        response = &mut reading => response,
    };
    match response? {
        // The server cannot have accepted a body that it has not received.
        (Fetched { status: ..300, .. }, _) => Err(FetchFault::Incomplete),
        (refusal, _) => Ok((refusal, false)),
    }
}

async fn write(mut output: WriteHalf<'_>, request: [&[u8]; 2], activity: &Activity) -> io::Result<()> {
    for mut rest in request {
        while !rest.is_empty() {
            match output.write(rest).await? {
                0 => return Err(io::ErrorKind::WriteZero.into()),
                count => rest = &rest[count..],
            }
            activity.advance();
        }
    }
    Ok(())
}

/// Reports received bytes to the activity.
struct Watched<'a> {
    input: ReadHalf<'a>,
    activity: &'a Activity,
}

impl AsyncRead for Watched<'_> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.input).poll_read(cx, buffer))?;
        if buffer.filled().len() > before {
            self.activity.has_received.store(true, Relaxed);
            self.activity.advance();
        }
        Poll::Ready(Ok(()))
    }
}
