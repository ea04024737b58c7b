//! The threads that serve connections, each with its own runtime. They come in pairs (`scheduling/partner`).
//!
//! A connection is on one network thread at a time, so its state needs no locks. A thread stops when its inbox is closed: its
//! connections read no more requests, send the pending responses and close; requests that still wait after a short time are
//! dropped.
//!
//! * `pair` – the threads of one pair; `arrival` – what they receive
//! * `pairs` – moves between pairs

mod arrival;
mod pair;
mod pairs;

use std::cell::RefCell;
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread::JoinHandle;

use crate::handler::Service;
use crate::scheduling::BySender;
use crate::scheduling::partner::{Running, ThreadKind};
use crate::scheduling::pool::Pools;

pub use arrival::Accepted;
use arrival::{Arrival, Counts, Live};
use pairs::Pairs;
pub use pairs::PairsMax;

/// The handle that the listeners have of all network threads.
pub struct NetworkThreads {
    pairs: Arc<Pairs>,
    started: RefCell<Vec<Started>>,
    start_pair: Box<dyn Fn() -> io::Result<Started> + Send>,
}

struct Started {
    running: Running<Arrival>,
    counts: Arc<Counts>,
}

impl Started {
    fn connections(&self) -> usize {
        self.counts.live.load(Ordering::Relaxed)
    }
}

impl NetworkThreads {
    /// Starts the first thread. `make_service` runs on each thread when it starts.
    ///
    /// # Errors
    /// The system has no more threads or file descriptors.
    pub fn start<S: Service>(
        pools: BySender<Arc<Pools>>,
        pairs_max: PairsMax,
        make_service: impl Fn(ThreadKind) -> S + Clone + Send + Sync + 'static,
    ) -> io::Result<NetworkThreads> {
        let pairs = Arc::new(Pairs::new(pairs_max));
        let all = pairs.clone();
        let start_pair = move || -> io::Result<Started> {
            let (running, counts) = pair::start(&all, pools.clone(), make_service.clone())?;
            Ok(Started { running, counts })
        };
        let started = RefCell::new(vec![start_pair()?]);
        Ok(NetworkThreads { pairs, started, start_pair: Box::new(start_pair) })
    }

    /// The number of connections that have not ended.
    pub fn connections(&self) -> usize {
        self.started.borrow().iter().map(Started::connections).sum()
    }

    /// Gives a connection to the pair with the fewest. If each has one, it starts another pair as long as the listener and
    /// the system allow it.
    pub fn give(&self, accepted: Accepted) {
        let pairs_max = self.pairs.allowed_for(&accepted.peer);
        let mut started = self.started.borrow_mut();
        let is_needed = started.len() < pairs_max && started.iter().all(|pair| pair.connections() > 0);
        if is_needed && let Ok(pair) = (self.start_pair)() {
            started.push(pair);
        }
        // A thread that has not taken earlier connections yet, because a long request blocks it, comes last.
        let rank = |pair: &&Started| (pair.counts.given.load(Ordering::Relaxed), pair.connections());
        let pair = started.iter().take(pairs_max).min_by_key(rank).unwrap_or(&started[0]);
        pair.counts.given.fetch_add(1, Ordering::Relaxed);
        // A network thread that is gone has panicked outside any request; the connection then closes by being dropped.
        let _ = pair.running.inbox.send(Arrival::Accepted(Box::new(accepted), Live::new(&pair.counts)));
    }

    /// Tells all threads to stop, and returns the first of each pair, which ends after the other one.
    pub fn stop(self) -> Vec<JoinHandle<()>> {
        self.started.into_inner().into_iter().map(|pair| pair.running.thread).collect()
    }
}
