//! The connection of a client, and the context of one request.

use core::net::IpAddr;
use std::any::Any;
use std::fmt::Debug;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use klamm_audit::{Activity, Client, Event, Resource, Service};
use klamm_base::owned::{Mutex, RwLock};
use klamm_base::time::Now;
use klamm_security::sasl::{AuthenticationFailure, SaslListener};

use super::sasl_state::SaslState;
use crate::audit::change::AuditedChange;
use crate::audit::used_topics::UsedTopics;
use crate::waiting::gather::{Gather, Wakes};
use crate::waiting::slow_work::ProduceOrder;

/// Replaces the number of the last heartbeat when the connection is closed.
const CLOSED: u64 = u64::MAX;

/// Role of a listener, which determines the APIs that it serves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ListenerRole {
    Broker,
    Controller,
}

/// The identity of a client (Kafka: `KafkaPrincipal`).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Principal {
    /// `User`, unless the authentication defines other types.
    pub kind: Arc<str>,
    pub name: Arc<str>,
}

impl Principal {
    /// `User:ANONYMOUS`, the client of a listener without authentication.
    pub fn anonymous() -> Principal {
        Principal::user("ANONYMOUS")
    }

    pub fn user(name: impl Into<Arc<str>>) -> Principal {
        Principal { kind: "User".into(), name: name.into() }
    }
}

/// The leader's side of a replication stream, which ends with its connection (ADR 0034).
pub trait OpenStream: Any + Debug + Send + Sync {
    /// Makes all its waiting requests respond at once.
    fn end_waits(&self);
}

/// One connection. The server creates it at accept, and passes it with each frame.
#[derive(Debug)]
pub struct Connection {
    principal: RwLock<Principal>,
    /// The client may only send requests about its authentication.
    must_authenticate: AtomicBool,
    /// The delegation token with which the client has logged in.
    token_id: Mutex<Option<String>>,
    /// State of the authentication; `None` on listeners without SASL.
    pub sasl: Option<Box<SaslState>>,
    /// Name of the listener, for example `PLAINTEXT`. Responses contain the addresses of brokers on this listener.
    pub listener: Arc<str>,
    pub role: ListenerRole,
    pub client_address: IpAddr,
    /// 0 if the host has not set it.
    pub client_port: u16,
    /// Name and version of the client's software; only set while the broker takes metrics of clients.
    pub software: OnceLock<Box<(String, String)>>,
    /// A broker has forwarded the client's request in an Envelope (Kafka: `Request.isForwarded`).
    pub is_forwarded: bool,
    /// The node itself is the client, and has all rights.
    pub is_own: bool,
    /// Identifies the connection among those that have opened share sessions; 0 before.
    pub share_number: AtomicU64,
    /// The time of the locks that the client has last acquired in a share session; 0 before.
    pub share_lock_ms: AtomicU32,
    pub produce_order: ProduceOrder,
    pub(crate) used_topics: UsedTopics,
    fetches_many: AtomicBool,
    is_of_follower: AtomicBool,
    /// The latest Fetch of the metadata log that had to wait.
    fetch_wait: Mutex<Option<Arc<Gather>>>,
    /// The replication stream on this connection. The flag saves other requests the lock.
    stream: Mutex<Option<Arc<dyn OpenStream>>>,
    has_stream: AtomicBool,
    /// Number of the last heartbeat of a broker, 0 without one, or [`CLOSED`].
    heartbeat: AtomicU64,
}

impl Connection {
    pub fn new(
        principal: Principal,
        listener: Arc<str>,
        role: ListenerRole,
        client_address: IpAddr,
    ) -> Connection {
        Connection {
            principal: RwLock::new(principal),
            must_authenticate: AtomicBool::new(false),
            token_id: Mutex::default(),
            sasl: None,
            listener,
            role,
            client_address,
            client_port: 0,
            software: OnceLock::new(),
            is_forwarded: false,
            is_own: false,
            share_number: AtomicU64::new(0),
            share_lock_ms: AtomicU32::new(0),
            produce_order: ProduceOrder::default(),
            used_topics: UsedTopics::default(),
            fetches_many: AtomicBool::new(false),
            is_of_follower: AtomicBool::new(false),
            fetch_wait: Mutex::default(),
            stream: Mutex::default(),
            has_stream: AtomicBool::new(false),
            heartbeat: AtomicU64::new(0),
        }
    }

    /// The host does not close the connection as idle within this time, because that would end its locks.
    pub fn share_lock_ms(&self) -> u32 {
        self.share_lock_ms.load(Ordering::Relaxed)
    }

    /// A connection whose client has to authenticate itself before it may send other requests.
    pub fn unauthenticated(listener: Arc<str>, role: ListenerRole, client_address: IpAddr) -> Connection {
        let connection = Connection::new(Principal::anonymous(), listener, role, client_address);
        Connection { must_authenticate: AtomicBool::new(true), ..connection }
    }

    /// A connection whose client has to authenticate itself with one of the mechanisms of `sasl`.
    pub fn with_sasl(
        sasl: Arc<SaslListener>,
        listener: Arc<str>,
        role: ListenerRole,
        client_address: IpAddr,
    ) -> Connection {
        let sasl = Some(Box::new(SaslState::new(sasl)));
        Connection { sasl, ..Connection::unauthenticated(listener, role, client_address) }
    }

    /// The client has proved who it is, for the first time or again.
    pub fn authenticated(&self, principal: Principal) {
        *self.principal.write() = principal;
        self.must_authenticate.store(false, Ordering::Release);
    }

    pub fn principal(&self) -> Principal {
        self.principal.read().clone()
    }

    /// The client, for the audit log.
    pub fn client(&self) -> Client {
        let service = match self.role {
            ListenerRole::Broker => Service::Broker,
            ListenerRole::Controller => Service::Controller,
        };
        let Principal { kind, name } = self.principal();
        Client {
            principal: format!("{kind}:{name}"),
            // An Envelope does not say which listener the client has used.
            listener: (!self.is_forwarded).then(|| self.listener.to_string()),
            is_forwarded: self.is_forwarded,
            token_id: self.token_id.lock().clone(),
            ..Client::new(service, "", self.client_address)
        }
    }

    /// The client of a failed login, with the name that it has given.
    pub fn claimant(&self, user: &str) -> Client {
        let client = self.client();
        Client { principal: format!("User:{user}"), ..client }
    }

    /// True until the client has authenticated itself for the first time.
    pub fn must_authenticate(&self) -> bool {
        self.must_authenticate.load(Ordering::Acquire)
    }

    /// Whether the client has logged in with a delegation token of its principal.
    pub fn is_token_authenticated(&self) -> bool {
        self.token_id.lock().is_some()
    }

    /// The id is empty if it is unknown: an Envelope only says whether there is a token.
    pub fn set_token(&self, token_id: Option<String>) {
        *self.token_id.lock() = token_id;
    }

    /// Whether the next frame must have a token of SASL. After SaslHandshake in version 0, it has no header and may begin
    /// with a password.
    pub fn is_exchanging_tokens(&self) -> bool {
        self.sasl.as_ref().is_some_and(|sasl| sasl.is_exchanging_tokens())
    }

    /// The failure of the authentication, if the client has closed the connection without waiting for the error.
    pub fn abandoned_authentication(&self) -> Option<AuthenticationFailure> {
        self.sasl.as_ref()?.change(|session| session.abandoned())
    }

    /// Whether the client may have a fetch session with thousands of partitions, so that each of its fetches takes long.
    pub fn fetches_many(&self) -> bool {
        self.fetches_many.load(Ordering::Relaxed)
    }

    pub fn note_fetches_many(&self) {
        self.fetches_many.store(true, Ordering::Relaxed);
    }

    /// Whether another node has opened the connection: a connection to the controller's listener, or a broker that has
    /// sent a Fetch as a follower. Its requests wait for nothing that clients use up.
    pub fn is_of_node(&self) -> bool {
        (self.role == ListenerRole::Controller && !self.is_forwarded && !self.must_authenticate())
            || self.is_of_follower()
    }

    pub fn is_of_follower(&self) -> bool {
        self.is_of_follower.load(Ordering::Relaxed)
    }

    /// A broker has sent a Fetch as a follower.
    pub fn note_follower(&self) {
        self.is_of_follower.store(true, Ordering::Relaxed);
    }

    /// Stores the number of a broker's heartbeat. Returns false if the connection is closed.
    pub fn note_heartbeat(&self, number: u64) -> bool {
        self.heartbeat.fetch_max(number, Ordering::AcqRel) != CLOSED
    }

    /// Marks the connection as closed, and returns the number of its last heartbeat.
    pub fn note_closed(&self) -> Option<u64> {
        Some(self.heartbeat.swap(CLOSED, Ordering::AcqRel)).filter(|number| !matches!(*number, 0 | CLOSED))
    }

    pub fn has_stream(&self) -> bool {
        self.has_stream.load(Ordering::Acquire)
    }

    pub fn stream(&self) -> Option<Arc<dyn OpenStream>> {
        self.has_stream().then(|| self.stream.lock().clone()).flatten()
    }

    /// Returns the stream that the connection had before.
    pub fn replace_stream(&self, stream: Option<Arc<dyn OpenStream>>) -> Option<Arc<dyn OpenStream>> {
        let mut own = self.stream.lock();
        self.has_stream.store(stream.is_some(), Ordering::Release);
        std::mem::replace(&mut *own, stream)
    }

    /// Makes the waiting requests of a replication stream respond at once. Call it when something waits for them: another
    /// kind of request, a move of the connection, or the stop of the node. They could take seconds.
    pub fn end_stream_waits(&self) {
        self.stream().iter().for_each(|stream| stream.end_waits());
    }

    /// A Fetch of the metadata log begins to wait for records.
    pub fn begin_fetch_wait(&self, wait: Arc<Gather>) {
        *self.fetch_wait.lock() = Some(wait);
    }

    /// Makes a waiting Fetch of the metadata log respond at once. Call it when another request has arrived behind it,
    /// which may be a Vote or a heartbeat.
    pub fn end_fetch_wait(&self) {
        if let Some(wait) = self.fetch_wait.lock().take() {
            let mut wakes = Wakes::default();
            wait.interrupt(&mut wakes);
            wakes.wake_all();
        }
    }
}

/// A request without its body.
#[derive(Clone, Debug)]
pub struct RequestContext {
    pub connection: Arc<Connection>,
    pub api_key: klamm_wire::ApiKey,
    pub api_version: i16,
    pub correlation_id: i32,
    pub client_id: Option<String>,
    /// When the server passed the frame to the node.
    pub now: Now,
    /// Set if the audit log records the request as a change.
    pub change: OnceLock<Arc<AuditedChange>>,
}

impl RequestContext {
    pub fn audit_event(&self, activity: Activity, resources: Vec<Resource>) -> Event {
        let client = Client { application: self.client_id.clone(), ..self.connection.client() };
        Event { client, operation: self.api_key.name().to_owned(), activity, resources }
    }
}
