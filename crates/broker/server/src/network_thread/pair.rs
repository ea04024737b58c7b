//! The two threads of a pair, and the task of a connection on them.

use std::cell::RefCell;
use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread::JoinHandle;
use std::time::Duration;

use klamm_node::ListenerRole;
use klamm_transport::tls::HandshakeQueue;
use tokio::sync::mpsc::{UnboundedReceiver, WeakUnboundedSender, unbounded_channel};
use tokio::task::LocalSet;
use tokio::time::Instant;

use super::arrival::{Accepted, Arrival, Client, Counts, Live};
use super::pairs::Pairs;
use crate::connection::handshake::Attempt;
use crate::connection::{Connection, End, Shared, closed, evict};
use crate::handler::Service;
use crate::scheduling::partner::{Partner, Running, ThreadKind};
use crate::scheduling::pool::Pools;
use crate::scheduling::run_queue::note_rest;
use crate::scheduling::spread::LoadMeter;
use crate::scheduling::{BySender, runtime_thread};

/// Maximum time that a stopping network thread waits for pending responses. Fetches may wait longer than that, but their
/// clients continue with the next leader.
const DRAIN_MAX: Duration = Duration::from_millis(300);

/// Starts the first thread of a pair. `make_service` runs on the thread of each.
pub(super) fn start<S: Service>(
    pairs: &Arc<Pairs>,
    pools: BySender<Arc<Pools>>,
    make_service: impl Fn(ThreadKind) -> S + Send + Sync + 'static,
) -> io::Result<(Running<Arrival>, Arc<Counts>)> {
    let counts = Arc::new(Counts::default());
    let pair = Arc::new(Pair {
        number: pairs.count(),
        pairs: pairs.clone(),
        pools,
        counts: counts.clone(),
        make_service: Box::new(make_service),
    });
    let running = pair.clone().spawn(ThreadKind::Small, |inbox| {
        let start = move || pair.clone().spawn(ThreadKind::Bulk, |_| Partner::Small(inbox.clone()));
        Partner::Unstarted(Box::new(start))
    })?;
    pairs.add(&running.inbox, counts.clone());
    Ok((running, counts))
}

/// What both threads of a pair have in common.
struct Pair<S> {
    number: usize,
    pairs: Arc<Pairs>,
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
        runtime.enable_io().enable_time().on_thread_park(note_rest);
        let (inbox, arrivals) = unbounded_channel();
        let partner = partner(inbox.downgrade());
        let name = if kind == ThreadKind::Bulk { "bulk" } else { "shard" };
        let name = format!("klamm-{name}-{}", self.number);
        let thread = runtime_thread::spawn(name, &mut runtime, move |runtime| {
            let bulk = LocalSet::new().block_on(runtime, serve(arrivals, &self, kind, partner));
            // A panic has been logged.
            let _ = bulk.map(JoinHandle::join);
        })?;
        Ok(Running { inbox, thread })
    }
}

/// What the tasks of a network thread's connections use.
struct State<S> {
    service: Rc<S>,
    /// The number of the pair.
    number: usize,
    pairs: Arc<Pairs>,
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
        number: pair.number,
        pairs: pair.pairs.clone(),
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
    let Some((mut connection, mut client)) = state.open(arrival).await else { return };
    let end = loop {
        let inbox = match state.run_turns(&mut connection, &mut client).await {
            (End::Misplaced, target) if target == state.number => state.partner.borrow_mut().inbox(),
            (End::Misplaced, target) => state.pairs.transfer(&mut client, target),
            (end, _) => break end,
        };
        if let Some(inbox) = inbox {
            // As in `NetworkThreads::give`.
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
    /// Runs a connection until it ends or is misplaced. Also returns the number of the pair on which it belongs.
    async fn run_turns(&self, connection: &mut Connection<S>, client: &mut Client) -> (End, usize) {
        let mut target = self.number;
        poll_fn(|cx| {
            let polled = Pin::new(&mut *connection).poll(cx);
            if polled.is_pending()
                && let Some((began, took)) = connection.take_turn()
                && let Some(number) = self.pairs.note_turn(client, self.number, began, took)
            {
                target = number;
                connection.set_leaves_pair(target != self.number);
            }
            polled.map(|end| (end, target))
        })
        .await
    }

    /// `None` if the connection has ended, which has been logged.
    async fn open(&self, arrival: Arrival) -> Option<(Connection<S>, Client)> {
        match arrival {
            Arrival::Accepted(accepted, live) => self.accept(*accepted, live).await,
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

    async fn accept(&self, accepted: Accepted, live: Live) -> Option<(Connection<S>, Client)> {
        self.counts.given.fetch_sub(1, Ordering::Relaxed);
        let Accepted { socket, peer, tls, ticket, limits } = accepted;
        let client = Client { peer: peer.clone(), limits, ticket, live, load: LoadMeter::default() };
        let deadline = Instant::now() + limits.authentication_max;
        let mut socket = socket.attach().inspect_err(|error| closed::report_lost(&peer, error)).ok()?;
        if let Some((tls, audit)) = tls {
            let queue = &self.handshakes[usize::from(peer.connection.role == ListenerRole::Controller)];
            // Boxed, so that the task of a connection does not keep the size of a handshake.
            let attempt = Attempt { peer: &peer, ticket: &client.ticket, audit: &audit };
            socket = Box::pin(tls.accept(socket, attempt, queue, deadline)).await?;
        }
        let connection = Connection::new(socket, peer, self.service.clone(), &self.shared, limits);
        Some((connection.authenticated_by(deadline), client))
    }
}
