//! One thread with its own runtime, which serves a part of the connections.
//!
//! A connection is on one network thread at a time, so its state needs no locks. It may move to the thread's [`Partner`].
//! A thread stops when its inbox is closed: its connections read no more requests, send the pending responses and close;
//! requests that still wait after a short time are dropped.

use std::cell::RefCell;
use std::io;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

use klamm_node::ListenerRole;
use klamm_transport::Detached;
use klamm_transport::tls::HandshakeQueue;
use tokio::sync::mpsc::{UnboundedReceiver, WeakUnboundedSender, unbounded_channel};
use tokio::task::LocalSet;
use tokio::time::Instant;

use crate::admission::Ticket;
use crate::connection::handshake::TlsListener;
use crate::connection::{Connection, ConnectionLimits, End, Moving, Shared, closed, evict};
use crate::handler::{Peer, Service};
use crate::scheduling::BySender;
use crate::scheduling::partner::{Partner, Running, ThreadKind};
use crate::scheduling::pool::Pools;
use crate::scheduling::run_queue::note_rest;

/// Maximum time that a stopping network thread waits for pending responses. Fetches may wait longer than that, but their
/// clients continue with the next leader.
const DRAIN_MAX: Duration = Duration::from_millis(300);

/// A connection on its way from the listener to its thread.
pub struct Accepted {
    pub socket: Detached,
    pub peer: Peer,
    /// The network thread performs the handshake.
    pub tls: Option<Arc<TlsListener>>,
    pub ticket: Ticket,
    pub limits: ConnectionLimits,
}

/// What arrives in the inbox of a network thread.
enum Arrival {
    Accepted(Box<Accepted>),
    Moved(Box<(Moving, Client)>),
}

/// What a connection keeps from its beginning to its end.
struct Client {
    peer: Peer,
    limits: ConnectionLimits,
    /// Dropped before `live` is decremented.
    ticket: Ticket,
    _live: Live,
}

/// Counts a connection until dropped, also when its task panics.
struct Live(Arc<Counts>);

impl Drop for Live {
    fn drop(&mut self) {
        self.0.live.fetch_sub(1, Ordering::Relaxed);
    }
}

/// The handle that the listeners have of a pair of network threads.
pub struct NetworkThread {
    running: Running<Arrival>,
    counts: Arc<Counts>,
}

#[derive(Default)]
struct Counts {
    /// Number of connections in the inbox.
    given: AtomicUsize,
    /// Number of connections that were given to the network thread and have not ended.
    live: AtomicUsize,
}

impl NetworkThread {
    /// Starts the first thread of a pair. `make_service` runs on the thread of each.
    pub fn start<S: Service>(
        number: usize,
        pools: BySender<Arc<Pools>>,
        make_service: impl Fn(ThreadKind) -> S + Send + Sync + 'static,
    ) -> io::Result<NetworkThread> {
        let counts = Arc::new(Counts::default());
        let pair =
            Arc::new(Pair { number, pools, counts: counts.clone(), make_service: Box::new(make_service) });
        let running = pair.clone().spawn(ThreadKind::Small, |inbox| {
            let start = move || pair.clone().spawn(ThreadKind::Bulk, |_| Partner::Small(inbox.clone()));
            Partner::Unstarted(Box::new(start))
        })?;
        Ok(NetworkThread { running, counts })
    }

    /// Connections given to this thread that have not ended.
    pub fn connections(&self) -> usize {
        self.counts.live.load(Ordering::Relaxed)
    }

    /// Number of those that are still in the inbox.
    pub fn given(&self) -> usize {
        self.counts.given.load(Ordering::Relaxed)
    }

    pub fn give(&self, accepted: Accepted) {
        self.counts.live.fetch_add(1, Ordering::Relaxed);
        self.counts.given.fetch_add(1, Ordering::Relaxed);
        // A network thread that is gone has panicked outside any request; the connection then closes by being dropped.
        let _ = self.running.inbox.send(Arrival::Accepted(Box::new(accepted)));
    }

    /// Tells the network thread to stop and gives its thread, which ends soon.
    pub fn stop(self) -> JoinHandle<()> {
        self.running.thread
    }
}

/// What both threads of a pair have in common.
struct Pair<S> {
    number: usize,
    pools: BySender<Arc<Pools>>,
    counts: Arc<Counts>,
    make_service: Box<dyn Fn(ThreadKind) -> S + Send + Sync>,
}

impl<S: Service> Pair<S> {
    /// Starts a network thread. `partner` gets its inbox.
    fn spawn(
        self: Arc<Self>,
        kind: ThreadKind,
        partner: impl FnOnce(WeakUnboundedSender<Arrival>) -> Partner<Arrival>,
    ) -> io::Result<Running<Arrival>> {
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let runtime = runtime.enable_io().enable_time().on_thread_park(note_rest).build()?;
        let (inbox, arrivals) = unbounded_channel();
        let partner = partner(inbox.downgrade());
        let name = if kind == ThreadKind::Bulk { "bulk" } else { "shard" };
        let thread = std::thread::Builder::new().name(format!("klamm-{name}-{}", self.number));
        let thread = thread.spawn(move || {
            let bulk = LocalSet::new().block_on(&runtime, serve(arrivals, &self, kind, partner));
            // A panic has been logged.
            let _ = bulk.map(JoinHandle::join);
        })?;
        Ok(Running { inbox, thread })
    }
}

/// What the tasks of a network thread's connections use.
struct State<S> {
    service: Rc<S>,
    kind: ThreadKind,
    partner: RefCell<Partner<Arrival>>,
    shared: BySender<Rc<Shared>>,
    /// Handshake queues of the broker's listeners and of the controller's, so that voters do not wait behind clients.
    handshakes: [HandshakeQueue; 2],
    counts: Arc<Counts>,
}

/// Returns the thread of the bulk thread, if this thread has started one.
async fn serve<S: Service>(
    mut arrivals: UnboundedReceiver<Arrival>,
    pair: &Pair<S>,
    kind: ThreadKind,
    partner: Partner<Arrival>,
) -> Option<JoinHandle<()>> {
    let state = Rc::new(State {
        service: Rc::new((pair.make_service)(kind)),
        kind,
        partner: RefCell::new(partner),
        shared: BySender {
            clients: share(pair.pools.clients.clone(), kind),
            nodes: share(pair.pools.nodes.clone(), kind),
        },
        handshakes: Default::default(),
        counts: pair.counts.clone(),
    });
    while let Some(arrival) = arrivals.recv().await {
        tokio::task::spawn_local(run(arrival, state.clone()));
    }
    let bulk = state.partner.borrow_mut().stop();
    let shared = &state.shared;
    let stop = async { tokio::join!(shared.clients.stop(), shared.nodes.stop()) };
    let _ = tokio::time::timeout(DRAIN_MAX, stop).await;
    bulk
}

/// State for connections with these memory limits, with its tasks.
fn share(pools: Arc<Pools>, kind: ThreadKind) -> Rc<Shared> {
    let shared = Rc::new(Shared::new(pools));
    tokio::task::spawn_local(evict(shared.clone()));
    let queued = shared.clone();
    tokio::task::spawn_local(async move { queued.run_queue.run().await });
    if kind == ThreadKind::Bulk {
        let unused = shared.clone();
        tokio::task::spawn_local(async move { unused.free_when_unused(klamm_process::heap::trim).await });
    }
    shared
}

/// Runs a connection until it ends or moves.
async fn run<S: Service>(arrival: Arrival, state: Rc<State<S>>) {
    let Some((mut connection, client)) = state.open(arrival).await else { return };
    let end = loop {
        match (&mut connection).await {
            End::Misplaced => {}
            end => break end,
        }
        if let Some(inbox) = state.partner.borrow_mut().inbox() {
            // As in `NetworkThread::give`.
            let _ = inbox.send(Arrival::Moved(Box::new((connection.leave(), client))));
            return;
        }
        connection.stay();
    };
    drop(connection);
    closed::report(&client.peer, &client.ticket, &end);
    state.service.closed(&client.peer);
}

impl<S: Service> State<S> {
    /// `None` if the connection has ended, which has been logged.
    async fn open(&self, arrival: Arrival) -> Option<(Connection<S>, Client)> {
        match arrival {
            Arrival::Accepted(accepted) => self.accept(*accepted).await,
            Arrival::Moved(moved) => {
                let (moving, client) = *moved;
                let peer = client.peer.clone();
                let service = self.service.clone();
                let connection =
                    Connection::arrive(moving, peer, service, self.kind, &self.shared, client.limits);
                Some((connection, client))
            }
        }
    }

    async fn accept(&self, accepted: Accepted) -> Option<(Connection<S>, Client)> {
        self.counts.given.fetch_sub(1, Ordering::Relaxed);
        let Accepted { socket, peer, tls, ticket, limits } = accepted;
        let client = Client { peer: peer.clone(), limits, ticket, _live: Live(self.counts.clone()) };
        let deadline = Instant::now() + limits.authentication_max;
        let mut socket = socket.attach().inspect_err(|error| closed::report_lost(&peer, error)).ok()?;
        if let Some(tls) = tls {
            let queue = &self.handshakes[usize::from(peer.connection.role == ListenerRole::Controller)];
            // Boxed, so that the task of a connection does not keep the size of a handshake.
            socket = Box::pin(tls.accept(socket, &peer, &client.ticket, queue, deadline)).await?;
        }
        let connection = Connection::new(socket, peer, self.service.clone(), &self.shared, limits);
        Some((connection.authenticated_by(deadline), client))
    }
}
