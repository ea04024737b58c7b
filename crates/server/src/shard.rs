//! One thread with its own runtime, which serves a part of the connections.
//!
//! A connection stays on its shard, so its state needs no locks. A shard stops when its inbox is closed: its
//! connections read no more requests, send the pending responses and close; requests that still wait after a
//! short time are dropped.

use std::io;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

use klamm_node::ListenerRole;
use klamm_transport::Detached;
use klamm_transport::tls::HandshakeQueue;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::LocalSet;
use tokio::time::Instant;

use crate::admission::Ticket;
use crate::connection::handshake::TlsListener;
use crate::connection::{Connection, ConnectionLimits, Shared, closed, evict};
use crate::handler::{Peer, Service};
use crate::scheduling::BySender;
use crate::scheduling::pool::Pools;

/// Maximum time that a stopping shard waits for pending responses. Fetches may wait longer than that, but their clients
/// continue with the next leader.
const DRAIN_MAX: Duration = Duration::from_millis(300);

/// A connection on its way from the listener to its shard.
pub struct Accepted {
    pub socket: Detached,
    pub peer: Peer,
    /// The shard performs the handshake.
    pub tls: Option<Arc<TlsListener>>,
    pub ticket: Ticket,
    pub limits: ConnectionLimits,
}

/// The handle that the listeners have of a shard.
pub struct Shard {
    inbox: UnboundedSender<Accepted>,
    counts: Arc<Counts>,
    thread: JoinHandle<()>,
}

#[derive(Default)]
struct Counts {
    /// Number of connections in the inbox.
    given: AtomicUsize,
    /// Number of connections that were given to the shard and have not ended.
    live: AtomicUsize,
}

impl Shard {
    /// Starts the thread. `make_service` runs on it.
    pub fn start<S: Service>(
        number: usize,
        pools: BySender<Arc<Pools>>,
        make_service: impl FnOnce() -> S + Send + 'static,
    ) -> io::Result<Shard> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_io().enable_time().build()?;
        let (inbox, arrivals) = unbounded_channel();
        let counts = Arc::new(Counts::default());
        let counted = counts.clone();
        let thread = std::thread::Builder::new().name(format!("klamm-shard-{number}")).spawn(move || {
            let service = Rc::new(make_service());
            LocalSet::new().block_on(&runtime, serve(arrivals, service, pools, counted));
        })?;
        Ok(Shard { inbox, counts, thread })
    }

    /// Connections given to this shard that have not ended.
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
        // A shard that is gone has panicked outside any request; the connection then closes by being dropped.
        let _ = self.inbox.send(accepted);
    }

    /// Tells the shard to stop and gives its thread, which ends soon.
    pub fn stop(self) -> JoinHandle<()> {
        self.thread
    }
}

/// What the tasks of a shard's connections use.
struct State<S> {
    service: Rc<S>,
    shared: BySender<Rc<Shared>>,
    /// Of the broker's listeners, then of the controller's: voters do not wait behind clients.
    handshakes: [HandshakeQueue; 2],
    counts: Arc<Counts>,
}

async fn serve<S: Service>(
    mut arrivals: UnboundedReceiver<Accepted>,
    service: Rc<S>,
    pools: BySender<Arc<Pools>>,
    counts: Arc<Counts>,
) {
    let shared = BySender { clients: share(pools.clients), nodes: share(pools.nodes) };
    let state = Rc::new(State { service, shared, handshakes: Default::default(), counts });
    while let Some(accepted) = arrivals.recv().await {
        state.counts.given.fetch_sub(1, Ordering::Relaxed);
        tokio::task::spawn_local(run(accepted, state.clone()));
    }
    let shared = &state.shared;
    let stop = async { tokio::join!(shared.clients.stop(), shared.nodes.stop()) };
    let _ = tokio::time::timeout(DRAIN_MAX, stop).await;
}

/// State for connections with these memory limits, with its tasks.
fn share(pools: Arc<Pools>) -> Rc<Shared> {
    let shared = Rc::new(Shared::new(pools));
    tokio::task::spawn_local(evict(shared.clone()));
    let queued = shared.clone();
    tokio::task::spawn_local(async move { queued.run_queue.run().await });
    shared
}

/// Runs a connection to its end, also when its task panics.
async fn run<S: Service>(accepted: Accepted, state: Rc<State<S>>) {
    struct Leave(Arc<Counts>);
    impl Drop for Leave {
        fn drop(&mut self) {
            self.0.live.fetch_sub(1, Ordering::Relaxed);
        }
    }
    let _leave = Leave(state.counts.clone());
    // The ticket is dropped before `live` is decremented.
    let Accepted { socket, peer, tls, ticket: _ticket, limits } = accepted;
    let deadline = Instant::now() + limits.authentication_max;
    let mut socket = match socket.attach() {
        Ok(socket) => socket,
        Err(error) => return closed::report_lost(&peer, &error),
    };
    if let Some(tls) = tls {
        let queue = &state.handshakes[usize::from(peer.connection.role == ListenerRole::Controller)];
        // Boxed, so that the task of a connection does not keep the size of a handshake.
        let Some(encrypted) = Box::pin(tls.accept(socket, &peer, queue, deadline)).await else { return };
        socket = encrypted;
    }
    let end = Connection::new(socket, peer.clone(), state.service.clone(), &state.shared, limits)
        .authenticated_by(deadline)
        .await;
    closed::report(&peer, &end);
    state.service.closed(&peer);
}
