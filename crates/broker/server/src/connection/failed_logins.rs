//! Counts and logs failed authentications. Any client can cause them, so the rate of the lines is limited, separately from other lines
//! about connections.

use klamm_security::sasl::AuthenticationFailure;
use tracing::{info, warn};

use crate::admission::{Ticket, Unauthenticated};
use crate::handler::Peer;
use crate::logging::RateLimit;

/// Kafka's logger for these lines, which filters of log files know.
const LOGGER: &str = "org.apache.kafka.common.network.Selector";

static LINES: RateLimit = RateLimit::per_second(10);

pub fn report(peer: &Peer, ticket: &Ticket, failure: &AuthenticationFailure) {
    ticket.count(match failure.is_repetition() {
        _ if failure.is_expired_session() => Unauthenticated::Expired,
        true => Unauthenticated::FailedAgain,
        false => Unauthenticated::Failed,
    });
    let Some(suppressed) = LINES.admit() else { return };
    let address = peer.address;
    let listener = &*peer.connection.listener;
    match failure.is_expired_session() {
        true => info!(target: LOGGER, %address, listener, suppressed, "{failure}"),
        false => warn!(target: LOGGER, %address, listener, suppressed, "{failure}"),
    }
}
