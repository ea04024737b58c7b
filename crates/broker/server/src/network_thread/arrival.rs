//! Connections on their way to a network thread.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use klamm_audit::Audit;
use klamm_transport::Detached;

use crate::admission::Ticket;
use crate::connection::handshake::TlsListener;
use crate::connection::{ConnectionLimits, Moving};
use crate::handler::Peer;
use crate::scheduling::spread::LoadMeter;

/// A connection on its way from the listener to its thread.
pub struct Accepted {
    pub socket: Detached,
    pub peer: Peer,
    /// The network thread performs the handshake.
    pub tls: Option<(Arc<TlsListener>, Audit)>,
    pub ticket: Ticket,
    pub limits: ConnectionLimits,
}

/// What arrives in the inbox of a network thread.
pub(super) enum Arrival {
    Accepted(Box<Accepted>, Live),
    Moved(Box<(Moving, Client)>),
}

/// What a connection keeps from its beginning to its end.
pub(super) struct Client {
    pub peer: Peer,
    pub limits: ConnectionLimits,
    /// Dropped before `live`.
    pub ticket: Ticket,
    pub live: Live,
    pub load: LoadMeter,
}

/// The connections of a pair.
#[derive(Default)]
pub(super) struct Counts {
    /// The number of new ones in the inbox.
    pub given: AtomicUsize,
    /// The number of all that have not ended.
    pub live: AtomicUsize,
}

/// Counts a connection until dropped, also when its task panics.
pub(super) struct Live(Arc<Counts>);

impl Live {
    pub fn new(counts: &Arc<Counts>) -> Live {
        counts.live.fetch_add(1, Ordering::Relaxed);
        Live(counts.clone())
    }
}

impl Drop for Live {
    fn drop(&mut self) {
        self.0.live.fetch_sub(1, Ordering::Relaxed);
    }
}
