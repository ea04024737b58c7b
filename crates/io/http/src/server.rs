//! Accepts connections, receives their requests and sends the responses of the handler. Slow clients and large requests
//! are refused.
//!
//! - `input`: reads a request; `memory`: limits the bodies of all connections; `parts`: sends a stream

mod input;
mod memory;
mod parts;

use std::cell::Cell;
use std::collections::VecDeque;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use klamm_transport::Stream;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio::task::{JoinHandle, spawn_local};
use tokio::time::{sleep, timeout};

use crate::head::Method;
use crate::message::{Peer, Reply, Request, Status};
use crate::options::Options;
pub use input::method_not_allowed;
use input::{Fault, Input};
use memory::{Memory, NO_MEMORY, Share};
use parts::Framing;

/// Maximum time to wait until the client closes the connection.
const END_TIME: Duration = Duration::from_secs(1);
/// Pause after a connection could not be accepted.
const PAUSE: Duration = Duration::from_millis(100);

/// An open connection.
struct Open {
    task: JoinHandle<()>,
    activity: Rc<Cell<Activity>>,
}

/// What a connection does, in the order in which connections are closed to make room.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Activity {
    /// It has had a response and waits for its next request.
    Idle,
    Busy,
    Streaming,
}

/// Accepts connections. Never returns; dropping the future leaves the present connections open. Must run in a
/// [`LocalSet`](tokio::task::LocalSet).
pub async fn serve<H, R>(listener: TcpListener, options: Rc<Options>, handler: Rc<H>)
where
    H: AsyncFn(Request) -> R + 'static,
    R: Into<Reply> + 'static,
{
    let mut open: VecDeque<Open> = VecDeque::new();
    let memory = Rc::new(Memory::new(options.memory_bytes_max));
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            sleep(PAUSE).await;
            continue;
        };
        open.retain(|one| !one.task.is_finished());
        if open.len() >= options.connections_max {
            let least_active = (0..open.len()).min_by_key(|index| open[*index].activity.get());
            open.remove(least_active.unwrap_or(0)).inspect(|one| one.task.abort());
        }
        let activity = Rc::new(Cell::new(Activity::Busy));
        let options = options.clone();
        let handler = handler.clone();
        let own = activity.clone();
        let memory = memory.clone();
        let task = spawn_local(async move {
            // An error only affects this client.
            let _ = serve_connection(stream.into(), (&options, &memory), &*handler, &own).await;
        });
        open.push_back(Open { task, activity });
    }
}

async fn serve_connection<R: Into<Reply>>(
    mut stream: Stream,
    (options, memory): (&Options, &Memory),
    handler: &impl AsyncFn(Request) -> R,
    activity: &Cell<Activity>,
) -> io::Result<()> {
    // Without it, the end of a response could wait for an acknowledgement.
    stream.set_nodelay()?;
    if let Some(tls) = &options.tls {
        stream = timeout(options.head_time_max, tls.accept(stream)).await??;
    }
    let peer = Peer {
        address: stream.peer_address()?,
        is_encrypted: stream.is_encrypted(),
        certificate_name: stream.peer_name(),
    };
    let mut input = Input::new(stream, options);
    while let Some(idle_time_max) = exchange(&mut input, &peer, memory.share(), handler, activity).await? {
        activity.set(Activity::Idle);
        let has_more = matches!(timeout(idle_time_max, input.wait()).await, Ok(Ok(())));
        activity.set(Activity::Busy);
        if !has_more {
            break;
        }
    }
    timeout(options.send_time_max, input.stream.shutdown()).await??;
    // The system would discard the response if bytes were unread when the connection is closed.
    timeout(END_TIME, drain(&mut input.stream)).await?
}

/// Answers one request. Returns the time to wait for the next one; `None` if the connection ends.
async fn exchange<R: Into<Reply>>(
    input: &mut Input<'_>,
    peer: &Peer,
    mut share: Share<'_>,
    handler: &impl AsyncFn(Request) -> R,
    activity: &Cell<Activity>,
) -> io::Result<Option<Duration>> {
    let options = input.options;
    let (head, body) = match input.receive(&mut share).await {
        Ok(request) => request,
        Err(Fault::Refused(response)) => {
            return parts::write(input, &response.encode(false, false)).await.map(|()| None);
        }
        Err(Fault::Io(error)) => return Err(error),
    };
    let method = head.method;
    let framing = Framing::of(&head);
    let idle_time_max = options.idle_time_max.filter(|_| head.keeps_alive);
    let mut response = match handler(Request { head, body, peer: peer.clone() }).await.into() {
        Reply::Whole(response) => response,
        Reply::Streamed(response, body) => {
            activity.set(Activity::Streaming);
            return parts::send(input, &response, body, framing).await.map(|()| None);
        }
    };
    // The client must learn the result of a change.
    if !share.resize(response.body.len()) && method == Method::Get {
        response = (options.refusal)(Status::ServiceUnavailable, NO_MEMORY);
    }
    let bytes = response.encode(method == Method::Head, idle_time_max.is_some());
    drop(response);
    parts::write(input, &bytes).await.map(|()| idle_time_max)
}

async fn drain(stream: &mut Stream) -> io::Result<()> {
    let mut rest = [0; 1024];
    while stream.read(&mut rest).await? > 0 {}
    Ok(())
}

#[cfg(test)]
mod tests;
