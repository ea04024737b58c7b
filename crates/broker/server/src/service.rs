//! The node as the [`Service`] of a network thread.

use std::sync::Arc;

use bytes::Bytes;
use klamm_node::Failover;
use klamm_node::api::RequestClass;
use klamm_wire::ApiKey;

use crate::handler::{Answering, Peer, RequestKind, Service};
use crate::host::work::Work;
use crate::metrics::requests::{Begun, Meter};
use crate::scheduling::partner::ThreadKind;
use crate::scheduling::request_threads::RequestThreads;

pub struct NodeService {
    work: Arc<Work>,
    kind: ThreadKind,
    meter: Meter,
    request_threads: RequestThreads,
}

impl NodeService {
    pub fn new(work: Arc<Work>, kind: ThreadKind, meter: Meter, request_threads: RequestThreads) -> Self {
        NodeService { work, kind, meter, request_threads }
    }
}

impl Service for NodeService {
    fn answer(&self, peer: &Peer, frame: Bytes) -> Answering {
        let clock = self.work.clock;
        let meter = self.meter.clone();
        let kind = RequestKind::on(&peer.connection, &frame);
        let now = clock.now();
        let class = self.work.node.classify(&peer.connection, &frame);
        // The classification has noted whether the connection belongs to a follower.
        let is_of_node = peer.connection.is_of_node();
        let begun = Begun { kind, bytes: frame.len(), at: now.mono, client: peer.address, is_of_node };
        let answering = self.work.node.handle(&peer.connection, frame, now);
        if class == RequestClass::Short {
            return Box::pin(meter.measure(begun, clock, answering));
        }
        let answering = self.request_threads.answer(class, peer.address.ip(), kind, answering);
        Box::pin(meter.measure(begun, clock, Box::pin(answering)))
    }

    /// These requests append and then wait, so several in flight share one write and one sync. Produce requests append in
    /// the order in which they begin, and the others are independent of each other.
    /// Any other request may depend on the effects of earlier ones.
    fn overlaps(&self, kind: RequestKind) -> bool {
        /// Only brokers send this version of AddPartitionsToTxn, for many producers on one connection.
        const OF_BROKERS: i16 = 4;
        [ApiKey::Produce, ApiKey::WriteShareGroupState, ApiKey::WriteTxnMarkers]
            .map(ApiKey::key)
            .contains(&kind.api_key)
            || (kind.api_key == ApiKey::AddPartitionsToTxn.key() && kind.api_version >= OF_BROKERS)
    }

    fn end_of_turn(&self) {
        self.work.served(self.kind);
    }

    fn closed(&self, peer: &Peer) {
        if Failover(&self.work.node).connection_closed(&peer.connection, self.work.clock.now()) {
            self.work.look_after();
        }
    }
}
