//! Passes a client's tokens to its session, and ends connections whose authentication has failed.

use klamm_base::Now;
use klamm_node_host::Common;
use klamm_node_host::outcome::{CloseReason, RequestOutcome};
use klamm_node_host::request::{Connection, Principal};
use klamm_node_host::sasl_state::SaslState;
use klamm_node_host::waiting::gather::Gather;
use klamm_node_quorum::MetadataManager;
use klamm_security::sasl::{AuthenticationFailure, Mechanism, Progress, SaslContext};

use super::accounts::ClusterAccounts;

/// The token for the client, if there is one, and the lifetime of the session that begins with it.
pub struct Accepted {
    pub token: Option<Vec<u8>>,
    pub lifetime_ms: i64,
}

/// Takes one token. After the last one, the connection has the client's principal.
///
/// # Errors
/// The caller must [`fail`].
pub fn take_token(
    metadata: &MetadataManager,
    connection: &Connection,
    sasl: &SaslState,
    token: &[u8],
    now: Now,
) -> Result<Accepted, AuthenticationFailure> {
    let rng = &mut metadata.common.host.rng.clone();
    let accounts = &ClusterAccounts::new(metadata);
    let around = &mut SaslContext { now_ms: now.wall_ms, rng, accounts };
    let accepted = sasl.change(|session| match session.token(token, now.mono, around)? {
        Progress::Challenge(token) => Ok(Accepted { token: Some(token), lifetime_ms: 0 }),
        Progress::Authenticated { last_token, identity, lifetime_ms } => {
            connection.set_token(identity.token_id);
            connection.authenticated(Principal::user(identity.name));
            let audit = &metadata.common.host.audit;
            if audit.is_on() {
                audit.login(&connection.client(), session.mechanism().map_or("", Mechanism::name));
            }
            Ok(Accepted { token: last_token, lifetime_ms })
        }
    });
    accepted.inspect_err(|_| metadata.common.refused_login(connection))
}

/// Closes the connection after `answer`, once `connection.failed.authentication.delay.ms` has passed. The delay is counted
/// from the arrival of the request, so it also hides how long the checks took.
pub async fn fail(
    common: &Common,
    outcome: RequestOutcome,
    failure: AuthenticationFailure,
    now: Now,
) -> RequestOutcome {
    let delay_ms = common.static_settings.security.sasl.failure_delay_ms;
    if delay_ms > 0 {
        let delay = Gather::new(1);
        let _deadline = common.host.timers.arm(now.mono.plus_ms(delay_ms), delay.clone());
        delay.wait().await;
    }
    let reason = CloseReason::Authentication(Box::new(failure));
    match outcome {
        RequestOutcome::Reply(reply) => RequestOutcome::Last(reply, reason),
        _ => RequestOutcome::Close(reason),
    }
}
