//! One connection: a task that receives requests and sends responses in turns. Kafka: `SocketServer`'s `Processor`.
//!
//! A turn reads from the socket, begins the requests that are complete, lets the service write what they appended, and
//! sends all responses that are ready. Between turns the task sleeps until the socket or a response wakes it.
//!
//! * `handshake` – TLS before the first turn; `closed` – the log line after the last one
//! * `failed_logins` – log lines about failed authentications
//! * [`turn`] – the steps of a turn
//! * [`receive`] – bytes to frames; [`buffers`] – receive buffers; [`read_limit`] – when there is memory for a read
//! * [`in_flight`] – requests that are being answered
//! * [`outgoing`] – responses to bytes on the socket
//! * [`wakeup`] – the waker of the responses
//! * [`limits`] – limits of one connection; [`times`] – its timeouts
//! * [`memory_use`] – memory use of one connection; [`eviction`] – closes connections when memory is short
//! * [`shared`] – what connections of a network thread share; [`placement`] – when a connection changes threads
//!
//! `scheduling` has the order of the connections on a busy network thread, and the memory limits.

mod buffers;
pub(crate) mod closed;
mod eviction;
mod failed_logins;
pub mod handshake;
mod in_flight;
mod limits;
mod memory_use;
mod outgoing;
mod placement;
mod read_limit;
mod receive;
mod shared;
#[cfg(test)]
mod testing;
mod times;
mod turn;
mod wakeup;

use std::io;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use klamm_transport::Stream;
use tokio::time::Instant;

use klamm_node::CloseReason;

use crate::clock::cpu_time;
use crate::handler::{Peer, Service};
use crate::scheduling::BySender;
use crate::scheduling::partner::ThreadKind;
use crate::scheduling::pool::OnItsWay;
use crate::scheduling::run_queue::{TURN_MAX, Wants};

pub use eviction::evict;
use in_flight::InFlight;
pub use limits::ConnectionLimits;
use memory_use::MemoryUse;
use outgoing::Outgoing;
use placement::Placement;
use receive::Receive;
pub use receive::{FrameFault, Protocol};
use shared::Entered;
pub use shared::Shared;
use times::{Moment, Times};
use wakeup::Wakeup;

/// Why a connection ended.
pub enum End {
    /// The client closed or reset it.
    Client,
    Idle,
    /// The TLS handshake and SASL were not complete within `authentication_max`.
    NotAuthenticated,
    /// The first request was not complete within `first_request_max`.
    NoRequest,
    /// A request was not complete within its time.
    SlowRequest {
        frame_bytes: usize,
    },
    /// The client read no responses for `send_stall_max`.
    NotRead,
    /// The same for `REMOTE_STALL_MAX`, with records from remote storage.
    RemoteNotRead,
    /// Memory was short, and this connection held the most for the longest time.
    MemoryShort,
    /// `max.connections` was reached, and this connection was idle for longest.
    Evicted,
    /// The size of a frame was invalid.
    Frame(FrameFault),
    /// The node closed the connection instead of answering a request.
    Refused(CloseReason),
    /// Answering a request panicked, which has been logged.
    Panic,
    Io(io::Error),
    /// The server stops, and all responses are sent.
    Stopped,
    /// The connection belongs on another thread, and all responses are sent. Continue with
    /// [`Connection::leave`] or [`Connection::stay`].
    Misplaced,
}

/// What a connection takes along to another network thread.
pub struct Moving {
    socket: Stream,
    receive: Receive,
    /// Without it, hundreds of new producers would together receive more than the limit.
    counted: OnItsWay,
}

/// The task of one connection.
pub struct Connection<S> {
    entered: Entered,
    socket: Stream,
    peer: Peer,
    service: Rc<S>,
    shared: Rc<Shared>,
    /// The shared state that the connection switches to if it turns out to belong to a follower.
    shared_by_nodes: Rc<Shared>,
    memory_use: Rc<MemoryUse>,
    limits: ConnectionLimits,
    receive: Receive,
    in_flight: InFlight,
    outgoing: Outgoing,
    responses_waker: Waker,
    /// Set when nothing more is read; the connection ends when the responses to earlier requests are sent.
    closing: Option<End>,
    times: Times,
    placement: Placement,
    /// See [`Connection::take_turn`].
    last_turn: Option<(Instant, Duration)>,
}

impl<S: Service> Connection<S> {
    pub fn new(
        socket: Stream,
        peer: Peer,
        service: Rc<S>,
        shared: &BySender<Rc<Shared>>,
        limits: ConnectionLimits,
    ) -> Self {
        let wakeup = Wakeup::new();
        let now = Instant::now();
        let shared_by_nodes = shared.nodes.clone();
        let shared = shared.of(peer.connection.is_of_node()).clone();
        let responses_waker = Waker::from(wakeup.clone());
        let memory_use = shared.enter(wakeup, Some(&peer.connection), now);
        Connection {
            entered: Entered(shared.clone(), memory_use.clone()),
            socket,
            memory_use,
            peer,
            service,
            responses_waker,
            shared,
            shared_by_nodes,
            limits,
            receive: Receive::new(limits.frame_bytes_max, limits.receive_buffer_bytes),
            in_flight: InFlight::default(),
            outgoing: Outgoing::new(limits.send_buffer_bytes),
            closing: None,
            times: Times::new(&limits, now),
            placement: Placement::on(ThreadKind::Small),
            last_turn: None,
        }
    }

    /// Continues a connection of another thread on this one, which is of the kind `here`.
    pub fn arrive(
        Moving { mut socket, receive, counted }: Moving,
        peer: Peer,
        service: Rc<S>,
        here: ThreadKind,
        shared: &BySender<Rc<Shared>>,
        limits: ConnectionLimits,
    ) -> Self {
        // If this fails, the other thread passes on the events of the socket.
        let _ = socket.reattach();
        let mut connection = Connection::new(socket, peer, service, shared, limits);
        connection.times.note_request();
        let connection = Connection { receive, placement: Placement::on(here), ..connection };
        connection.count_memory();
        drop(counted);
        connection
    }

    pub fn leave(mut self) -> Moving {
        assert!(
            self.in_flight.is_empty() && self.outgoing.is_empty(),
            "invariant 63: a connection moves with {} requests in flight and {} unsent pieces of responses",
            self.in_flight.len(),
            self.outgoing.pieces()
        );
        // The last turn has ended early, and may have left a few bytes in a large buffer.
        self.receive.rest(&self.shared.buffers);
        let counted = self.shared.pools.reserve(self.receive.held_bytes());
        self.shared.hold(&self.memory_use, 0, 0);
        Moving { socket: self.socket, receive: self.receive, counted }
    }

    /// When the last poll began its turn, and how long that took; `None` if it had to wait for other connections.
    pub fn take_turn(&mut self) -> Option<(Instant, Duration)> {
        self.last_turn.take()
    }

    /// Sets whether the connection ends with [`End::Misplaced`] as soon as it can, to continue on another pair of threads.
    pub fn set_leaves_pair(&mut self, leaves_pair: bool) {
        self.placement.leaves_pair = leaves_pair;
    }

    /// The connection does not move any more.
    pub fn stay(&mut self) {
        self.placement = Placement::default();
    }

    /// A client that has yet to authenticate itself must do so by `deadline`, and its frames are limited until it has.
    pub fn authenticated_by(mut self, deadline: Instant) -> Self {
        if self.peer.connection.must_authenticate() {
            self.times.await_authentication(deadline);
            self.receive.set_frame_bytes_max(self.limits.unauthenticated_frame_bytes_max);
        }
        self
    }

    /// From now on, the connection waits only for other nodes.
    fn join_nodes(&mut self) {
        let wakeup = self.memory_use.wakeup.clone();
        let memory_use = self.shared_by_nodes.enter(wakeup, Some(&self.peer.connection), Instant::now());
        self.entered = Entered(self.shared_by_nodes.clone(), memory_use.clone());
        self.shared = self.shared_by_nodes.clone();
        self.memory_use = memory_use;
    }

    fn have_turn(&mut self, until: Instant, cx: &mut Context<'_>) -> Poll<End> {
        let mut woken = self.memory_use.wakeup.begin_turn(cx.waker());
        loop {
            if let Some(end) = self.memory_use.end() {
                return Poll::Ready(end);
            }
            match self.turn(woken, until, cx).and_then(|()| self.check_times(cx)) {
                Err(end) => return Poll::Ready(end),
                Ok(true) => {}
                Ok(false) if self.memory_use.wakeup.end_turn() => return Poll::Pending,
                Ok(false) => {}
            }
            woken = false;
        }
    }

    fn check_times(&mut self, cx: &mut Context<'_>) -> Result<bool, End> {
        let moment = || Moment {
            unfinished: self.receive.unfinished(),
            is_held_back: self.memory_use.wants.get().is_some(),
            has_remote_records: self.outgoing.has_remote_records(),
            lock_time: Duration::from_millis(self.peer.connection.share_lock_ms().into()),
        };
        self.times.poll(&self.limits, moment, cx)
    }
}

impl<S: Service> Future for Connection<S> {
    type Output = End;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<End> {
        let this = &mut *self;
        if let Some(end) = this.memory_use.end() {
            return Poll::Ready(end);
        }
        if this.peer.connection.is_of_node() && !Rc::ptr_eq(&this.shared, &this.shared_by_nodes) {
            this.join_nodes();
        }
        let begin = Instant::now();
        let is_bulk = this.placement.is_bulk();
        let is_behind = !is_bulk && (!this.outgoing.is_empty() || this.receive.peek().is_some());
        let wants = Wants {
            is_behind,
            has_responses: !this.in_flight.is_empty() && this.memory_use.wakeup.is_woken(),
        };
        if !this.shared.run_queue.begin_turn(&this.memory_use.entry, wants, begin, cx) {
            return Poll::Pending;
        }
        // On a busy network thread other programs may interrupt the turn, so only CPU time counts. Otherwise the clock is
        // enough, and costs less.
        let cpu = this.shared.run_queue.is_busy().then(cpu_time);
        let polled = this.have_turn(begin + TURN_MAX, cx);
        let took =
            cpu.map_or_else(|| begin.elapsed().min(TURN_MAX), |before| cpu_time().saturating_sub(before));
        this.shared.run_queue.end_turn(&this.memory_use.entry, begin, took);
        this.last_turn = Some((begin, took));
        if is_bulk {
            this.memory_use.entry.limit_bulk_usage();
        }
        polled
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::io::Write;
    use std::net::{IpAddr, Ipv4Addr};
    use std::pin::pin;
    use std::sync::Arc;
    use std::sync::atomic::Ordering;

    use bytes::Bytes;
    use klamm_node::{ListenerRole, Principal, RequestOutcome};

    use super::*;
    use crate::connection::wakeup::tests::Count;
    use crate::handler::{Answering, RequestKind};
    use crate::scheduling::pool::Pools;
    use crate::scheduling::run_queue::Entry;

    /// Counts requests and does not answer them.
    #[derive(Default)]
    struct Counting(Cell<usize>);

    impl Service for Counting {
        fn answer(&self, _: &Peer, _: Bytes) -> Answering {
            self.0.set(self.0.get() + 1);
            Box::pin(async { RequestOutcome::NoReply })
        }

        fn overlaps(&self, _: RequestKind) -> bool {
            true
        }

        fn end_of_turn(&self) {}
    }

    const POOL_BYTES: usize = 1 << 20;

    /// Calls `server` with a connection whose client has sent `count` requests, before its first turn.
    fn with_requests(
        count: usize,
        server: impl AsyncFnOnce(Pin<&mut Connection<Counting>>, &Counting, &Rc<Shared>),
    ) {
        let frame = [0, 0, 0, 4, 0, 0, 0, 0];
        let send = move |mut socket: std::net::TcpStream| {
            socket.write_all(&frame.repeat(count)).map(|()| socket).expect("the server reads")
        };
        testing::connected(send, async |socket, client| {
            let _open = client.join().expect("the client ends well");
            socket.readable().await.expect("requests");
            let new = || Rc::new(Shared::new(Pools::new(POOL_BYTES, POOL_BYTES, 1)));
            let shared = BySender { clients: new(), nodes: new() };
            let service = Rc::new(Counting::default());
            let ip = IpAddr::from(Ipv4Addr::LOCALHOST);
            let node =
                klamm_node::Connection::new(Principal::anonymous(), "A".into(), ListenerRole::Broker, ip);
            let peer = Peer { address: (ip, 1).into(), connection: Arc::new(node) };
            let limits = ConnectionLimits::new(1024, Duration::from_secs(600));
            let connection = pin!(Connection::new(socket, peer, service.clone(), &shared, limits));
            server(connection, &service, &shared.clients).await;
        });
    }

    #[test]
    fn a_request_begins_when_answer_memory_is_free_again() {
        with_requests(1, async |mut connection, service, shared| {
            // Its own responses use all memory, and release it in the turn that cannot begin the request.
            shared.hold(&shared.memory_uses()[0], 0, POOL_BYTES);
            let called = Arc::new(Count::default());
            assert!(connection.as_mut().poll(&mut Context::from_waker(&called.clone().into())).is_pending());
            assert!(service.0.get() == 0 && shared.pools.responses.used() < POOL_BYTES);
            let cx = &mut Context::from_waker(Waker::noop());
            assert!(pin!(eviction::evict(shared.clone())).poll(cx).is_pending());
            assert_eq!(called.0.load(Ordering::Relaxed), 1);
            assert!(connection.poll(cx).is_pending());
            assert_eq!(service.0.get(), 1);
        });
    }

    #[test]
    fn a_connection_with_more_requests_than_fit_in_a_turn_yields() {
        with_requests(1_000, async |mut connection, service, shared| {
            let cx = &mut Context::from_waker(Waker::noop());
            assert!(connection.as_mut().poll(cx).is_pending());
            let begun = service.0.get();
            assert!((1..1_000).contains(&begun), "{begun} in one turn");

            // On a busy network thread its next turn comes after connections that have used up to four times as much.
            let (queue, now) = (&shared.run_queue, Instant::now());
            let used = |millis| {
                let entry = Rc::new(Entry::new(now));
                queue.end_turn(&entry, now, Duration::from_millis(millis));
                entry
            };
            let (hog, heavy) = (used(10_000), Vec::from_iter((0..100).map(|_| used(300))));
            while queue.begin_turn(&hog, Wants::default(), Instant::now(), cx) {
                queue.end_turn(&hog, now, Duration::from_secs(1));
            }
            assert!(!heavy.iter().any(|entry| queue.begin_turn(entry, Wants::default(), now, cx)));
            let called = Arc::new(Count::default());
            assert!(connection.as_mut().poll(&mut Context::from_waker(&called.clone().into())).is_pending());
            let mut laps = pin!(queue.run());
            assert!(laps.as_mut().poll(cx).is_pending());
            assert_eq!(called.0.load(Ordering::Relaxed), 0, "the others come first");
            while called.0.load(Ordering::Relaxed) == 0 {
                assert!(laps.as_mut().poll(cx).is_pending());
            }
            assert!(connection.as_mut().poll(cx).is_pending());
            assert!(service.0.get() > begun);
        });
    }
}
