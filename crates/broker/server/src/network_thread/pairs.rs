//! What the pairs of network threads know about each other, so that connections can move between them.

use std::sync::Arc;
use std::time::Duration;

use klamm_base::lock::Mutex;
use tokio::sync::mpsc::{UnboundedSender, WeakUnboundedSender};
use tokio::time::Instant;

use super::arrival::{Arrival, Client, Counts, Live};
use crate::handler::Peer;
use crate::scheduling::spread::Spread;

/// Returns the number of pairs that the listener with this name may use now, which is at least 1.
pub type PairsMax = Box<dyn Fn(&str) -> usize + Send + Sync>;

/// The pairs that have started.
pub(super) struct Pairs {
    pairs_max: PairsMax,
    start: Instant,
    /// The inboxes are weak, because otherwise the threads would keep each other running.
    inboxes: Mutex<Vec<(WeakUnboundedSender<Arrival>, Arc<Counts>)>>,
    spread: Mutex<Spread>,
}

impl Pairs {
    pub fn new(pairs_max: PairsMax) -> Pairs {
        Pairs { pairs_max, start: Instant::now(), inboxes: Mutex::default(), spread: Mutex::default() }
    }

    pub fn count(&self) -> usize {
        self.inboxes.lock().len()
    }

    /// The number of pairs that may serve a client.
    pub fn allowed_for(&self, peer: &Peer) -> usize {
        (self.pairs_max)(&peer.connection.listener)
    }

    pub fn add(&self, inbox: &UnboundedSender<Arrival>, counts: Arc<Counts>) {
        // In this order, so that every pair that `spread` chooses has an inbox.
        self.inboxes.lock().push((inbox.downgrade(), counts));
        self.spread.lock().add_pair();
    }

    /// Counts a turn of a connection on the pair `here`. Once a second, returns the pair on which a busy one belongs.
    pub fn note_turn(
        &self,
        client: &mut Client,
        here: usize,
        began: Instant,
        took: Duration,
    ) -> Option<usize> {
        let report = client.load.add(began.duration_since(self.start), took)?;
        let pairs_max = self.allowed_for(&client.peer);
        Some(self.spread.lock().place(report, here, pairs_max))
    }

    /// Counts a connection for the pair `target` from now on, and returns its inbox; `None` if that pair stops.
    pub fn transfer(&self, client: &mut Client, target: usize) -> Option<UnboundedSender<Arrival>> {
        let (inbox, counts) = &self.inboxes.lock()[target];
        let inbox = inbox.upgrade()?;
        client.live = Live::new(counts);
        Some(inbox)
    }
}
