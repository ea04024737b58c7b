//! The TLS handshake of a new connection, and the principal that follows from it. Any client can make a handshake fail,
//! so the rate of the log lines is limited.

use std::fmt::Display;
use std::sync::Arc;

use klamm_audit::Audit;
use klamm_base::lock::Mutex;
use klamm_node::Principal;
use klamm_settings::SecurityProtocol;
use klamm_transport::tls::{HandshakeQueue, PrincipalRules};
use klamm_transport::{HandshakeFault, Stream, TlsAcceptor};
use tokio::time::{Instant, timeout_at};
use tracing::{debug, warn};

use crate::admission::{Ticket, Unauthenticated};
use crate::handler::Peer;
use crate::logging::RateLimit;

/// Kafka's logger for these lines, which filters of log files know.
const LOGGER: &str = "org.apache.kafka.common.network.Selector";

static LINES: RateLimit = RateLimit::per_second(10);

/// How the audit log names a login with a certificate.
const MECHANISM: &str = "TLS";

/// The client of a handshake, and where its result is noted.
#[derive(Clone, Copy)]
pub(crate) struct Attempt<'a> {
    pub peer: &'a Peer,
    pub ticket: &'a Ticket,
    pub audit: &'a Audit,
}

/// The server's side of TLS on one listener.
pub struct TlsListener {
    protocol: SecurityProtocol,
    acceptor: TlsAcceptor,
    rules: Mutex<Arc<PrincipalRules>>,
}

impl TlsListener {
    pub fn new(protocol: SecurityProtocol, acceptor: TlsAcceptor, rules: PrincipalRules) -> TlsListener {
        TlsListener { protocol, acceptor, rules: Mutex::new(Arc::new(rules)) }
    }

    /// New connections get the certificates and rules of `other`.
    pub fn replace(&self, other: &TlsListener) {
        self.acceptor.replace(&other.acceptor);
        let rules = other.rules.lock().clone();
        *self.rules.lock() = rules;
    }

    /// Returns an acceptor that also follows later replacements of the certificates.
    pub fn acceptor(&self) -> TlsAcceptor {
        self.acceptor.clone()
    }

    /// The user whose certificate has this distinguished name, if a rule applies.
    pub fn user_of(&self, name: &str) -> Option<String> {
        let rules = self.rules.lock().clone();
        rules.principal_of(name)
    }

    /// The encrypted connection, or `None` if the client is refused, which is logged. Without SASL, the client is
    /// authenticated afterwards: by its certificate, or as anonymous.
    pub(crate) async fn accept(
        &self,
        socket: Stream,
        attempt: Attempt<'_>,
        queue: &HandshakeQueue,
        deadline: Instant,
    ) -> Option<Stream> {
        let socket = match timeout_at(deadline, self.acceptor.accept_in_turn(socket, queue)).await {
            Ok(accepted) => accepted.map_err(|fault| self.report(attempt, &fault)).ok()?,
            Err(_) => {
                warn_of(attempt, "it was not complete within klamm.authentication.max.ms");
                return None;
            }
        };
        if !self.protocol.uses_sasl() {
            let connection = &attempt.peer.connection;
            connection.authenticated(self.principal(&socket, attempt)?);
            if attempt.audit.is_on() && socket.peer_name().is_some() {
                attempt.audit.login(&connection.client(), MECHANISM);
            }
        }
        Some(socket)
    }

    fn principal(&self, socket: &Stream, attempt: Attempt<'_>) -> Option<Principal> {
        let Some(name) = socket.peer_name() else { return Some(Principal::anonymous()) };
        let principal = self.user_of(&name).map(Principal::user);
        if principal.is_none() {
            warn_of(attempt, format_args!("no rule of ssl.principal.mapping.rules applies to {name:.256}"));
        }
        principal
    }

    fn report(&self, attempt: Attempt<'_>, fault: &HandshakeFault) {
        match fault {
            // Health checks of load balancers only connect.
            HandshakeFault::Closed { is_silent: true } => {
                debug!(target: LOGGER, address = %attempt.peer.address, "the client left before the TLS handshake");
            }
            HandshakeFault::NotTls => {
                let protocol = self.protocol.name();
                warn_of(
                    attempt,
                    format_args!("the client does not speak TLS: set security.protocol={protocol} in it"),
                );
            }
            _ => warn_of(attempt, fault),
        }
    }
}

fn warn_of(attempt: Attempt<'_>, why: impl Display) {
    let Attempt { peer, ticket, audit } = attempt;
    if audit.is_on() {
        audit.failed_login(&peer.connection.claimant(""), MECHANISM, &why.to_string());
    }
    ticket.count(Unauthenticated::Failed);
    if let Some(suppressed) = LINES.admit() {
        let address = peer.address;
        let listener = &*peer.connection.listener;
        warn!(target: LOGGER, %address, listener, suppressed, "Failed authentication with {} (SSL handshake failed: {why})", address.ip());
    }
}
