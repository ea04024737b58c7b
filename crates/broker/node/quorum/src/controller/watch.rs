//! The [`BrokerWatch`] of this node, shared by its threads. Its lock is taken last, and never waits for a decision.

use std::sync::atomic::{AtomicU64, Ordering};

use klamm_base::Mono;
use klamm_base::owned::Mutex;
use klamm_metadata::image::ClusterImage;
use klamm_metadata::{BrokerWatch, DeadBroker, Probe, ProbeOutcome};
use klamm_node_host::peers::Peers;
use klamm_node_host::request::Connection;
use klamm_settings::Settings;
use klamm_wire::BrokerHeartbeatRequest;

/// Does nothing on a node that watches no brokers.
pub struct SharedWatch {
    watch: Option<Mutex<BrokerWatch>>,
    /// When the next probe is due, in microseconds.
    next_due: AtomicU64,
}

impl SharedWatch {
    pub fn new(settings: &Settings) -> SharedWatch {
        let watch = BrokerWatch::new(settings).map(Mutex::new);
        SharedWatch { watch, next_due: AtomicU64::new(Mono::NEVER.0) }
    }

    /// When the next probe is due. It takes one atomic read.
    #[inline]
    pub fn next_due(&self) -> Mono {
        Mono(self.next_due.load(Ordering::Acquire))
    }

    /// Gives the host the probes that are due.
    pub fn advance(&self, peers: &Peers, now: Mono) {
        while let Some(probe) = self.change(|watch| watch.next_probe(now)).flatten() {
            peers.probe(probe);
        }
    }

    /// Ties a connection to the broker whose authorized heartbeat has arrived on it.
    pub fn heartbeat(&self, request: &BrokerHeartbeatRequest, connection: &Connection, now: Mono) {
        self.change(|watch| {
            let number = watch.heartbeat(request.broker_id, request.broker_epoch);
            // The connection may have been closed while the request waited for its thread.
            if let Some(number) = number.filter(|number| !connection.note_heartbeat(*number)) {
                watch.connection_closed(number, now);
            }
        });
    }

    /// Returns whether a heartbeat had arrived on the connection.
    pub fn connection_closed(&self, connection: &Connection, now: Mono) -> bool {
        let heartbeat = connection.note_closed();
        heartbeat.and_then(|number| self.change(|watch| watch.connection_closed(number, now))).is_some()
    }

    pub(super) fn follow(&self, cluster: &ClusterImage, active_epoch: Option<i32>, now: Mono) {
        self.change(|watch| watch.follow(cluster, active_epoch, now));
    }

    pub(super) fn probed(&self, probe: Probe, outcome: ProbeOutcome, now: Mono) -> Option<DeadBroker> {
        self.change(|watch| watch.probed(probe, outcome, now)).flatten()
    }

    fn change<R>(&self, change: impl FnOnce(&mut BrokerWatch) -> R) -> Option<R> {
        let mut watch = self.watch.as_ref()?.lock();
        let result = change(&mut watch);
        self.next_due.store(watch.next_deadline().0, Ordering::Release);
        Some(result)
    }
}
