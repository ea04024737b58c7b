//! What the host does so that this node's controller finds dead brokers at once ([`klamm_metadata::broker_watch`]).

use klamm_base::Now;
use klamm_metadata::{Probe, ProbeOutcome};
use klamm_node_host::request::Connection;

use super::Node;

/// The host reports closed connections, and probes the addresses of brokers.
#[derive(Clone, Copy)]
pub struct Failover<'a>(pub &'a Node);

impl Failover<'_> {
    /// A connection to one of the node's listeners has ended, and with it its share sessions. Returns whether the caller must check for pending work.
    pub fn connection_closed(self, connection: &Connection, now: Now) -> bool {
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
