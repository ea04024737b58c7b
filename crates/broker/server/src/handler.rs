//! The interface between a connection and the service that processes its requests.
//!
//! The connection handles frames and their order; it does not know what a request means. The node is one service, the
//! tests of the connection have others.

use std::fmt;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;

use bytes::Bytes;
use klamm_node::{Connection, RequestOutcome};
use klamm_wire::ApiKey;

/// The client of a connection.
#[derive(Clone, Debug)]
pub struct Peer {
    pub address: SocketAddr,
    pub connection: Arc<Connection>,
}

/// A request's API key and version, from its first four bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequestKind {
    pub api_key: i16,
    pub api_version: i16,
}

impl RequestKind {
    /// Reads the API key and version of a frame. Each is -1 if the frame is too short for it.
    pub fn of(frame: &[u8]) -> Self {
        let word = |at: usize| frame.get(at..at + 2).map_or(-1, |b| i16::from_be_bytes([b[0], b[1]]));
        RequestKind { api_key: word(0), api_version: word(2) }
    }

    /// Like [`RequestKind::of`], but a SASL token without a header, which may begin with a password, counts as
    /// SaslAuthenticate.
    pub fn on(connection: &Connection, frame: &[u8]) -> Self {
        let kind = RequestKind::of(frame);
        let api_key = ApiKey::SaslAuthenticate.key();
        match connection.is_exchanging_tokens() && kind.api_key != api_key {
            true => RequestKind { api_key, api_version: 0 },
            false => kind,
        }
    }
}

/// Formats the kind as log lines name it: `Fetch 12`.
impl fmt::Display for RequestKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match ApiKey::from_key(self.api_key) {
            Some(api) => write!(f, "{} {}", api.name(), self.api_version),
            None => write!(f, "key {}, version {}", self.api_key, self.api_version),
        }
    }
}

pub type Answering = Pin<Box<dyn Future<Output = RequestOutcome>>>;

/// Processes the requests of a network thread's connections.
pub trait Service: 'static {
    /// Begins to answer a frame. Nothing happens before the first poll.
    fn answer(&self, peer: &Peer, frame: Bytes) -> Answering;

    /// Whether a request may begin while earlier ones of its connection, all of such a kind, have no response yet.
    /// Every other request begins when it is the only one, as a client of Kafka may rely on.
    fn overlaps(&self, kind: RequestKind) -> bool;

    /// Called by each connection after it has begun or continued requests: writes what they have appended, or
    /// passes it to the thread that syncs.
    fn end_of_turn(&self);

    /// Called when a connection has ended.
    fn closed(&self, _: &Peer) {}
}
