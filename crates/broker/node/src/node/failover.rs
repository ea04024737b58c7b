//! What the host does so that this node's controller finds dead brokers at once ([`klamm_metadata::broker_watch`]).

use klamm_base::Now;
use klamm_metadata::{Probe, ProbeOutcome};
use klamm_node_host::request::Connection;
use klamm_security::sasl::Mechanism;

use super::Node;

/// The host reports closed connections, and probes the addresses of brokers.
#[derive(Clone, Copy)]
pub struct Failover<'a>(pub &'a Node);

impl Failover<'_> {
    /// A connection to one of the node's listeners has ended, and with it its share sessions. Returns whether the caller must check for pending work.
    pub fn connection_closed(self, connection: &Connection, now: Now) -> bool {
        // Each failed login ends its connection, and some clients leave before they get the error.
        if let Some(failure) = connection.abandoned_authentication().filter(|it| !it.is_expired_session()) {
            let claimant = connection.claimant(failure.user.as_deref().unwrap_or_default());
            let mechanism = failure.mechanism.map_or("", Mechanism::name);
            self.0.broker.common.host.audit.failed_login(&claimant, mechanism, &failure.cause);
        }
        self.0.broker.queues.shares.connection_closed(connection)
            | self.0.broker.metadata.controller.watch.connection_closed(connection, now.mono)
    }

    /// Removes and returns the probes that the host has to carry out. Call it after each [`Peers::take`](crate::Peers::take).
    pub fn take_probes(self) -> Vec<Probe> {
        self.0.broker.common.host.peers.take_probes()
    }

    /// A probe has ended. The caller must check for pending work afterwards.
    pub fn probed(self, probe: Probe, outcome: ProbeOutcome, now: Now) {
        self.0.broker.metadata.controller.probed(probe, outcome, now);
    }
}
