//! Log lines about failed authentications. Any client can cause them, so their rate is limited, separately from other lines
//! about connections.

use klamm_security::sasl::AuthenticationFailure;
use tracing::{info, warn};

use crate::handler::Peer;
use crate::logging::RateLimit;

/// Kafka's logger for these lines, which filters of log files know.
const LOGGER: &str = "org.apache.kafka.common.network.Selector";

static LINES: RateLimit = RateLimit::per_second(10);

pub fn report(peer: &Peer, failure: &AuthenticationFailure) {
    let Some(suppressed) = LINES.admit() else { return };
    let (address, listener) = (peer.address, &*peer.connection.listener);
    match failure.is_expired_session() {
        true => info!(target: LOGGER, %address, listener, suppressed, "{failure}"),
        false => warn!(target: LOGGER, %address, listener, suppressed, "{failure}"),
    }
}
