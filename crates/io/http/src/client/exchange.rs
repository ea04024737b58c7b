//! One request and its response on a connection. hyper reads the response while the body is still being sent, because a
//! server may refuse a request after its head.

use std::error::Error;
use std::future::poll_fn;
use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::{Bytes, BytesMut};
use http_body_util::Full;
use hyper::body::{Body, Incoming};
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;

use super::fault::FetchFault;
use super::response::Fetched;
use super::socket::{Activity, Socket};
use crate::duplex::Duplex;

/// Maximum size of a head.
const HEAD_BYTES_MAX: usize = 64 << 10;
/// Maximum number of header fields.
const FIELDS_MAX: usize = 128;

/// hyper's state of a connection. It has no task of its own: the task that waits for the response also moves the bytes.
struct Connection {
    inner: http1::Connection<TokioIo<Socket>, Full<Bytes>>,
    sender: http1::SendRequest<Full<Bytes>>,
    activity: Arc<Activity>,
    has_ended: bool,
}

impl Connection {
    /// Sends and receives what is possible now. An error of the connection reaches the response or its body.
    fn advance(&mut self, cx: &mut Context<'_>) {
        if !self.has_ended {
            self.has_ended = Pin::new(&mut self.inner).poll(cx).is_ready();
        }
    }

    fn fault(&self, error: &hyper::Error) -> FetchFault {
        if let Some(error) = self.activity.take_error() {
            return FetchFault::Connection(error);
        }
        let cause = error.source().and_then(|source| source.downcast_ref::<io::Error>());
        match cause.map(io::Error::kind) {
            _ if error.is_parse_too_large() => FetchFault::TooLarge { bytes_max: HEAD_BYTES_MAX },
            _ if error.is_parse() => FetchFault::Malformed("head"),
            Some(io::ErrorKind::InvalidData | io::ErrorKind::InvalidInput) => FetchFault::Malformed("chunk"),
            _ => FetchFault::Incomplete,
        }
    }
}

/// The connection of a response whose head has been read. Dropping it closes the connection.
pub struct StreamedBody {
    connection: Connection,
    body: Incoming,
}

/// Sends a request, and returns the response without its body as soon as its head has arrived.
pub async fn begin(
    stream: Box<dyn Duplex>,
    request: hyper::Request<Full<Bytes>>,
    activity: Arc<Activity>,
) -> Result<(Fetched, StreamedBody), FetchFault> {
    let mut builder = http1::Builder::new();
    builder.max_headers(FIELDS_MAX).max_header_size(HEAD_BYTES_MAX);
    // Case does not count in names, but this is the spelling that careless servers expect.
    builder.title_case_headers(true);
    // Bodies are sent without a copy.
    builder.writev(true);
    let socket = TokioIo::new(Socket { stream, activity: activity.clone() });
    let (sender, inner) = builder.handshake(socket).await.map_err(io::Error::other)?;
    let mut connection = Connection { inner, sender, activity, has_ended: false };
    // Otherwise a response that has arrived could be pending because the task has used up its turn, and be taken for a
    // missing one below.
    let mut response = pin!(tokio::task::unconstrained(connection.sender.send_request(request)));
    let response = poll_fn(|cx| {
        connection.advance(cx);
        match response.as_mut().poll(cx) {
            Poll::Pending if connection.has_ended => Poll::Ready(Err(FetchFault::Incomplete)),
            response => response.map_err(|error| connection.fault(&error)),
        }
    });
    let (head, body) = response.await?.into_parts();
    let fields = head.headers.iter().map(|(name, value)| {
        (name.as_str().to_owned(), String::from_utf8_lossy(value.as_bytes()).trim().to_owned())
    });
    let fetched = Fetched { status: head.status.as_u16(), fields: fields.collect(), body: Bytes::new() };
    // hyper would pass on a compressed body as it is.
    if fetched.field("transfer-encoding").is_some_and(|coding| !coding.eq_ignore_ascii_case("chunked")) {
        return Err(FetchFault::Malformed("Transfer-Encoding"));
    }
    Ok((fetched, StreamedBody { connection, body }))
}

/// Sends a request and reads the whole response. Also returns the connection if it can carry another request.
pub async fn run(
    stream: Box<dyn Duplex>,
    request: hyper::Request<Full<Bytes>>,
    body_bytes_max: usize,
    activity: Arc<Activity>,
) -> Result<(Fetched, Option<Box<dyn Duplex>>), FetchFault> {
    let (head, mut rest) = begin(stream, request, activity.clone()).await?;
    let fetched = Fetched { body: rest.read_all(body_bytes_max).await?, ..head };
    if activity.has_sent() {
        return Ok((fetched, rest.into_reusable().await));
    }
    // The server cannot have accepted a body that it has not received.
    if fetched.status < 300 { Err(FetchFault::Incomplete) } else { Ok((fetched, None)) }
}

impl StreamedBody {
    /// Waits for the next bytes, also for a part of a chunk; `None` at the end. Dropping the future loses no bytes.
    ///
    /// # Errors
    /// The connection has failed or ended too early, or a chunk is malformed.
    pub async fn next_part(&mut self) -> Result<Option<Bytes>, FetchFault> {
        poll_fn(|cx| self.poll_part(cx)).await
    }

    fn poll_part(&mut self, cx: &mut Context<'_>) -> Poll<Result<Option<Bytes>, FetchFault>> {
        loop {
            self.connection.advance(cx);
            let Some(frame) = ready!(Pin::new(&mut self.body).poll_frame(cx)) else {
                return Poll::Ready(Ok(None));
            };
            let frame = frame.map_err(|error| self.connection.fault(&error))?;
            // Fields after the body are ignored.
            if let Ok(data) = frame.into_data() {
                return Poll::Ready(Ok(Some(data)));
            }
        }
    }

    /// A body whose length is announced gets one allocation of exactly that size.
    async fn read_all(&mut self, bytes_max: usize) -> Result<Bytes, FetchFault> {
        let announced = usize::try_from(self.body.size_hint().lower()).unwrap_or(usize::MAX);
        if announced > bytes_max {
            return Err(FetchFault::TooLarge { bytes_max });
        }
        let mut body = BytesMut::with_capacity(announced);
        while let Some(part) = self.next_part().await? {
            if part.len() > bytes_max - body.len() {
                return Err(FetchFault::TooLarge { bytes_max });
            }
            body.extend_from_slice(&part);
        }
        Ok(body.freeze())
    }

    /// The connection after the end of the body, unless the server closes it or has sent more.
    async fn into_reusable(mut self) -> Option<Box<dyn Duplex>> {
        poll_fn(|cx| {
            self.connection.advance(cx);
            Poll::Ready(())
        })
        .await;
        let is_idle = !self.connection.has_ended && self.connection.sender.is_ready();
        let parts = self.connection.inner.into_parts();
        (is_idle && parts.read_buf.is_empty()).then(|| parts.io.into_inner().stream)
    }

    /// The connection after the response to CONNECT.
    pub(super) fn into_stream(self) -> Box<dyn Duplex> {
        self.connection.inner.into_parts().io.into_inner().stream
    }
}
