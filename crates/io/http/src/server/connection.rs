//! Runs hyper on one connection, and ends the connection when a phase lasts too long.

use std::cell::RefCell;
use std::convert::Infallible;
use std::future::poll_fn;
use std::io;
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tokio::io::AsyncWriteExt;
use tokio::task::yield_now;
use tokio::time::{Sleep, sleep, timeout};

use super::memory::{NO_MEMORY, Share};
use super::progress::{Phase, Progress};
use super::response::{self, ResponseBody};
use super::socket::Socket;
use super::{Server, request};
use crate::departure::Departure;
use crate::duplex::Duplex;
use crate::head::Method;
use crate::message::{Peer, Reply, Request, Status};
use crate::options::Options;

/// Maximum time to wait until the client closes the connection.
const END_TIME: Duration = Duration::from_secs(1);
/// Maximum number of header fields.
const FIELDS_MAX: usize = 64;
/// Minimum of the size to which hyper's buffer for received bytes may grow.
const BUFFER_BYTES: usize = 64 << 10;
/// hyper cannot respond before it has a request.
const HEAD_TIMED_OUT: &[u8] =
    b"HTTP/1.1 408 Request Timeout\r\nconnection: close\r\ncontent-length: 0\r\n\r\n";

/// Why a connection serves no further request.
enum End {
    /// All responses are complete, also the one to a malformed head.
    Orderly,
    HeadTimedOut,
    /// A response is incomplete. The connection is dropped, so that the client cannot take its end for that of the body.
    Failed(io::Error),
}

pub async fn run(
    server: &Server,
    stream: &mut dyn Duplex,
    peer: &Peer,
    progress: &Rc<Progress>,
) -> io::Result<()> {
    let options = &*server.options;
    let stream = RefCell::new(stream);
    let share = server.memory.share();
    let first_line = RefCell::default();
    let mut socket = Socket { stream: &stream, first_line: &first_line, progress, share: &share };
    let departure = Departure::default();
    progress.begin(Phase::Head);
    let end = {
        let service = service_fn(async |request: hyper::Request<Incoming>| {
            let version = request.version();
            let mut response = respond(server, request, peer, &departure, progress, &share).await;
            // With this, hyper ends a connection of HTTP/1.0 after its first response.
            *response.version_mut() = version;
            Ok::<_, Infallible>(response)
        });
        let mut connection = pin!(builder(options).serve_connection(TokioIo::new(socket), service));
        let mut timer = pin!(sleep(options.head_time_max));
        poll_fn(|cx| match connection.as_mut().poll(cx) {
            Poll::Ready(Ok(())) => Poll::Ready(End::Orderly),
            Poll::Ready(Err(error)) if error.is_parse() => Poll::Ready(End::Orderly),
            Poll::Ready(Err(error)) => Poll::Ready(End::Failed(io::Error::other(error))),
            Poll::Pending => poll_interruption(socket, &departure, options, timer.as_mut(), cx),
        })
        .await
    };
    match end {
        End::Orderly => {}
        End::HeadTimedOut => timeout(options.send_time_max, socket.write_all(HEAD_TIMED_OUT)).await??,
        End::Failed(error) => return Err(error),
    }
    share.resize(0);
    let shutdown = poll_fn(|cx| Pin::new(&mut **stream.borrow_mut()).poll_shutdown(cx));
    timeout(options.send_time_max, shutdown).await??;
    // The system would discard the response if bytes were unread when the connection is closed.
    Ok(timeout(END_TIME, poll_fn(|cx| socket.poll_closed(cx))).await?)
}

fn builder(options: &Options) -> http1::Builder {
    let mut builder = http1::Builder::new();
    builder.max_headers(FIELDS_MAX);
    builder.max_header_size(options.head_bytes_max);
    builder.max_buf_size(options.head_bytes_max.max(BUFFER_BYTES));
    // hyper's own limit cannot tell an idle connection from a slow head.
    builder.header_read_timeout(None);
    // Otherwise hyper would cancel the handler in the middle of a change when its client leaves.
    builder.half_close(true);
    // Bodies are sent without a copy.
    builder.writev(true);
    builder
}

/// Ready when the present phase has lasted too long, or the client of a streamed response has left. A handler
/// only learns that its client has left.
fn poll_interruption(
    socket: Socket<'_, '_>,
    departure: &Departure,
    options: &Options,
    mut timer: Pin<&mut Sleep>,
    cx: &mut Context<'_>,
) -> Poll<End> {
    if departure.is_awaited() && socket.poll_left(cx).is_ready() {
        departure.announce();
    }
    // hyper does not read during a response, and a quiet stream has no write that could fail.
    if socket.progress.phase() == Phase::AwaitingPart && socket.poll_closed(cx).is_ready() {
        return Poll::Ready(End::Failed(io::ErrorKind::ConnectionAborted.into()));
    }
    let Some(deadline) = socket.progress.deadline(options) else { return Poll::Pending };
    if timer.deadline() != deadline {
        timer.as_mut().reset(deadline);
    }
    ready!(timer.poll(cx));
    Poll::Ready(match socket.progress.phase() {
        Phase::Idle => End::Orderly,
        Phase::Head => End::HeadTimedOut,
        _ => End::Failed(io::ErrorKind::TimedOut.into()),
    })
}

/// Answers one request.
async fn respond(
    server: &Server,
    received: hyper::Request<Incoming>,
    peer: &Peer,
    departure: &Departure,
    progress: &Rc<Progress>,
    share: &Share<'_>,
) -> hyper::Response<ResponseBody> {
    let options = &*server.options;
    progress.begin(Phase::Body);
    let (head, body) = match request::receive(received, options, share).await {
        Ok(request) => request,
        // The rest of the body may be unread, so the connection cannot serve another request.
        Err(refusal) => return response::closing(response::whole(refusal, progress)),
    };
    progress.begin(Phase::Handling);
    // Other connections get their turn between the requests that a client has sent in one piece.
    yield_now().await;
    let method = head.method;
    let request = Request { head, body, peer: peer.clone(), departure: departure.clone() };
    let mut response = match server.handler.handle(request).await {
        Reply::Whole(response) => response,
        Reply::Streamed(response, parts) => {
            return response::closing(response::streamed(response, parts, progress));
        }
    };
    // Only GET is refused, because the client must learn the result of a change.
    if !share.resize(response.body.len()) && method == Method::Get {
        response = (options.refusal)(Status::ServiceUnavailable, NO_MEMORY);
    }
    let response = response::whole(response, progress);
    if options.idle_time_max.is_some() { response } else { response::closing(response) }
}
