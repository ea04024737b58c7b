//! The host of the calls that the target's brokers make to their source.
//!
//! A connection is one of the source's network, so it has that network's delays and losses. All host names lead to
//! the cluster [`Bridge::destination`].

use std::collections::{BTreeMap, VecDeque};
use std::sync::mpsc::{Receiver, channel};
use std::sync::{Arc, Weak};

use bytes::Bytes;
use klamm_base::Mono;
use klamm_base::codec::Writer;
use klamm_base::rng::Rng;
use klamm_node::{
    ListenerRole, Node, PeerFault, PeerResponse, Principal, Services, SourceCall, SourceFault, SourceRequest,
    SourceResponder,
};
use klamm_wire::{ApiKey, FetchRequest, MetadataRequest};

use super::checks::Served;
use super::clusters::{Clusters, Side};
use super::quirks::{Exchange, Quirk};
use super::versions::Release;
use crate::cluster::member::host as host_of;
use crate::cluster::network::{Caller, ConnectionId, End, Send};
use crate::cluster::requests::read;

/// The user with which the link logs in.
pub const USER: &str = "link";
/// Number of the first worker in the source's network, above those of clients.
const FIRST_WORKER: usize = 1_000_000;
/// Time in milliseconds after which a connection that gets no answer is given up.
const CONNECT_TIMEOUT_MS: i64 = 3_000;

struct Connection {
    process: Weak<Node>,
    side: Side,
    to: i32,
    worker: usize,
    /// When the attempt to connect ends.
    opening: Option<(Mono, SourceResponder)>,
    /// Set if it has succeeded.
    id: Option<ConnectionId>,
    has_fetched: bool,
    calls: VecDeque<Call>,
}

/// A request that waits for its response.
struct Call {
    key: ApiKey,
    request: Bytes,
    response: Receiver<PeerResponse>,
    responder: SourceResponder,
}

pub struct Bridge {
    pub release: Release,
    pub served: Served,
    pub quirk: Option<Quirk>,
    destination: Side,
    /// By the target's node and its number for the connection.
    connections: BTreeMap<(i32, u64), Connection>,
    /// Until when nothing passes between a node of the target and one of the source.
    cuts: BTreeMap<(i32, i32), Mono>,
    opened: usize,
    /// The API whose requests wait, and these requests with the keys of their connections.
    held_api: Option<ApiKey>,
    held: Vec<((i32, u64), SourceRequest, SourceResponder)>,
}

impl Bridge {
    pub fn new(release: Release) -> Bridge {
        Bridge {
            release,
            served: Served::default(),
            quirk: None,
            destination: Side::Source,
            connections: BTreeMap::new(),
            cuts: BTreeMap::new(),
            opened: 0,
            held_api: None,
            held: Vec::new(),
        }
    }

    /// Passes on calls and responses; false if there were none.
    pub fn work(&mut self, clusters: &mut Clusters) -> bool {
        let mut has_worked = false;
        let mut ended = Vec::new();
        for (key, connection) in &mut self.connections {
            let machine = &clusters[Side::Target].machines[&key.0];
            if machine.node().map(Arc::as_ptr) != Some(connection.process.as_ptr()) {
                ended.push(*key);
                continue;
            }
            let cut_until = self.cuts.get(&(key.0, connection.to)).copied().unwrap_or_default();
            has_worked |= connection.finish_opening(cut_until, clusters);
            has_worked |= connection.respond(&mut self.served, self.quirk, clusters);
        }
        ended.into_iter().for_each(|key| self.close(key, clusters));
        let machines = clusters[Side::Target].machines.values();
        let nodes: Vec<_> = machines.filter_map(|it| Some((it.id, it.node()?.clone()))).collect();
        for (from, node) in nodes {
            for call in Services(&node).sources().take() {
                self.accept(from, &node, call, clusters);
                has_worked = true;
            }
        }
        has_worked
    }

    pub fn next_deadline(&self) -> Mono {
        let openings = self.connections.values().filter_map(|it| it.opening.as_ref());
        openings.map(|(at, _)| *at).min().unwrap_or(Mono::NEVER)
    }

    fn accept(&mut self, from: i32, node: &Arc<Node>, call: SourceCall, clusters: &mut Clusters) {
        match call {
            SourceCall::Open { connection, address, responder, .. } => {
                let opening = self.open(from, node, &address.host, responder, clusters);
                self.connections.insert((from, connection), opening);
            }
            SourceCall::Send { connection, request, responder } if self.held_api == Some(request.key) => {
                self.held.push(((from, connection), request, responder));
            }
            SourceCall::Send { connection, request, responder } => {
                let connection = self.connections.get_mut(&(from, connection)).expect("it was opened");
                connection.send(self.release, &request, responder, clusters);
            }
            SourceCall::Close { connection } => self.close((from, connection), clusters),
            SourceCall::Get { url, .. } => panic!("the link has no registry, but asks {url}"),
        }
    }

    fn open(
        &mut self,
        from: i32,
        node: &Arc<Node>,
        host: &str,
        responder: SourceResponder,
        clusters: &mut Clusters,
    ) -> Connection {
        let side = self.destination;
        let brokers = clusters.brokers(side);
        let to = brokers.iter().copied().find(|id| host_of(*id) == host).unwrap_or(brokers[0]);
        let now = clusters.now().mono;
        let cut_until = self.cuts.get(&(from, to)).copied().unwrap_or_default();
        let at = cut_until.max(now).plus_ms(1 + clusters[side].rng.below(20) as i64);
        self.opened += 1;
        Connection {
            process: Arc::downgrade(node),
            side,
            to,
            worker: FIRST_WORKER + self.opened,
            opening: Some((at.min(now.plus_ms(CONNECT_TIMEOUT_MS)), responder)),
            id: None,
            has_fetched: false,
            calls: VecDeque::new(),
        }
    }

    fn close(&mut self, key: (i32, u64), clusters: &mut Clusters) {
        self.connections.remove(&key).into_iter().for_each(|connection| connection.break_off(clusters));
    }

    /// Sends the requests that have waited, and lets those of this API wait from now on.
    pub fn hold(&mut self, api: Option<ApiKey>, clusters: &mut Clusters) {
        self.held_api = api;
        for (key, request, responder) in self.held.drain(..) {
            if let Some(connection) = self.connections.get_mut(&key) {
                connection.send(self.release, &request, responder, clusters);
            }
        }
    }

    /// Lets all host names lead to another cluster, and breaks the connections.
    pub fn redirect(&mut self, destination: Side, clusters: &mut Clusters) {
        self.destination = destination;
        self.connections.values().for_each(|connection| connection.break_off(clusters));
    }

    /// Like [`Bridge::redirect`], but the connections without fetches stay.
    pub fn redirect_fetchers(&mut self, destination: Side, clusters: &mut Clusters) {
        self.destination = destination;
        self.connections.values().filter(|it| it.has_fetched).for_each(|it| it.break_off(clusters));
    }

    /// Holds back everything between a node of the target and one of the source.
    pub fn cut(&mut self, from: i32, to: i32, until: Mono, clusters: &mut Clusters) {
        self.cuts.insert((from, to), until);
        for (_, connection) in self.connections.iter().filter(|(key, it)| key.0 == from && it.to == to) {
            let network = &mut clusters[connection.side].network;
            network.cut(End::worker(connection.worker), End::Node(to), until);
            network.cut(End::Node(to), End::worker(connection.worker), until);
        }
    }

    /// Ends cuts and a redirection. The networks of the clusters must be restored too.
    pub fn restore(&mut self, clusters: &mut Clusters) {
        self.cuts.clear();
        if self.destination != Side::Source {
            self.redirect(Side::Source, clusters);
        }
    }
}

impl Connection {
    fn finish_opening(&mut self, cut_until: Mono, clusters: &mut Clusters) -> bool {
        let now = clusters.now().mono;
        let Some((_, responder)) = self.opening.take_if(|(at, _)| *at <= now) else { return false };
        let cluster = &mut clusters[self.side];
        if now < cut_until {
            responder.respond(Err(SourceFault::TimedOut));
        } else if cluster.machines[&self.to].is_listening(ListenerRole::Broker) {
            self.id = Some(cluster.network.open(End::worker(self.worker), self.to, Principal::user(USER)));
            responder.respond(Ok((Bytes::new(), 0)));
        } else {
            responder.respond(Err(SourceFault::Unreachable { cause: "connection refused".to_owned() }));
        }
        true
    }

    fn send(
        &mut self,
        release: Release,
        request: &SourceRequest,
        to: SourceResponder,
        clusters: &mut Clusters,
    ) {
        let cluster = &mut clusters[self.side];
        if !self.id.is_some_and(|id| cluster.network.connections().contains(&id)) {
            return to.respond(Err(SourceFault::Disconnected));
        }
        let SourceRequest { key, timeout_ms, version_max, .. } = *request;
        self.has_fetched |= key == ApiKey::Fetch;
        let version = release.version_of(key).min(version_max);
        let mut body = Writer::new();
        request.encode(&mut body, version).unwrap_or_else(|error| panic!("{key} v{version}: {error}"));
        let body = body.into_bytes();
        check_request(self.side, key, version, &body);
        cluster.note(&format!("the link sends {key} to node {} of the {:?}", self.to, self.side));
        cluster.trace.bytes(&body);
        let (sender, response) = channel();
        self.calls.push_back(Call { key, request: body.clone(), response, responder: to });
        let caller = Caller::Worker(self.worker, sender);
        let role = ListenerRole::Broker;
        let send = Send { caller, to: self.to, role, channel: None, key, version, timeout_ms, body };
        cluster.network.send(send, cluster.now.mono, &mut cluster.rng);
    }

    fn respond(&mut self, served: &mut Served, quirk: Option<Quirk>, clusters: &mut Clusters) -> bool {
        let Some(mut response) = self.calls.front().and_then(|call| call.response.try_recv().ok()) else {
            return false;
        };
        let Call { key, request, responder, .. } = self.calls.pop_front().expect("it has a response");
        if let (ApiKey::Fetch, Ok((body, version))) = (key, &response) {
            served.add(read(body.clone(), *version), &clusters[Side::Source].images);
        }
        if let (Some(quirk), Ok((body, version))) = (quirk, &mut response) {
            let exchange = Exchange { key, version: *version, request, response: body.clone() };
            *body = quirk.apply(exchange, &mut clusters[self.side].rng);
        }
        responder.respond(response.map_err(|fault| match fault {
            PeerFault::TimedOut => SourceFault::TimedOut,
            _ => SourceFault::Disconnected,
        }));
        true
    }

    fn break_off(&self, clusters: &mut Clusters) {
        let cluster = &mut clusters[self.side];
        if let Some(id) = self.id {
            let lost = cluster.network.close(id);
            cluster.lost(lost);
        }
    }
}

/// The link reads as a consumer does, creates no topic, and asks other clusters only for their id.
fn check_request(side: Side, key: ApiKey, version: i16, body: &Bytes) {
    assert!(side == Side::Source || key == ApiKey::Metadata, "the link sends {key} to the {side:?}");
    if key == ApiKey::Metadata {
        let request: MetadataRequest = read(body.clone(), version);
        let names_topics = request.topics.is_some_and(|topics| !topics.is_empty());
        assert!(
            !(names_topics && request.allow_auto_topic_creation),
            "the link may create topics at its source"
        );
    } else if key == ApiKey::Fetch {
        let request: FetchRequest = read(body.clone(), version);
        assert!(
            request.replica_id < 0 && request.replica_state.replica_id < 0,
            "the link fetches as a replica"
        );
    }
}
