//! SASL on one connection (Kafka: `SaslClientAuthenticator`). If the node limits the session, the client authenticates
//! again before the first request after 85 to 95 % of it (KIP-368). The node accepts that also when the session has ended.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use klamm_base::ErrorCode;
use klamm_base::codec::{Message, Writer};
use klamm_base::rng::Rng;
use klamm_security::sasl::{Beginning, ClientFault as MechanismFault, ClientStep};
use klamm_wire::{ApiKey, Request, SaslAuthenticateRequest, SaslHandshakeRequest};
use tokio::time::Instant;

use super::frame;
use super::line::Line;
use crate::address::Address;
use crate::connection::versions::ApiRanges;
use crate::fault::ClientFault;
use crate::fault::authentication::AuthenticationFault;
use crate::runtime::BoxFuture;
use crate::runtime::clock::bounded;
use crate::security::random::OsRng;
use crate::security::sasl::Sasl;

/// After version 0, the messages of a mechanism are sent without SaslAuthenticate, as before Kafka 1.0.
const HANDSHAKE_VERSION: i16 = 1;

pub struct Session {
    sasl: Arc<Sasl>,
    address: Address,
    client_id: String,
    authenticate_version: i16,
    /// Time from which on the next request needs a new authentication; `None` if the session does not end.
    renew_at: Option<Instant>,
}

impl Session {
    /// # Errors
    /// The node does not support the requests of SASL.
    pub fn new(
        sasl: Arc<Sasl>,
        address: Address,
        client_id: String,
        ranges: &ApiRanges,
    ) -> Result<Session, ClientFault> {
        ranges.at_least(ApiKey::SaslHandshake, HANDSHAKE_VERSION)?;
        let authenticate_version = ranges.version_of(ApiKey::SaslAuthenticate, i16::MAX)?;
        Ok(Session { sasl, address, client_id, authenticate_version, renew_at: None })
    }

    pub fn is_ending(&self) -> bool {
        self.renew_at.is_some_and(|renew_at| Instant::now() >= renew_at)
    }

    /// The future is boxed, so that SASL is not compiled again in each crate that opens connections.
    pub fn authenticate<'a>(&'a mut self, line: &'a mut Line) -> BoxFuture<'a, Result<(), ClientFault>> {
        Box::pin(self.exchange_tokens(line))
    }

    async fn exchange_tokens(&mut self, line: &mut Line) -> Result<(), ClientFault> {
        let token = match &self.sasl.tokens {
            Some(tokens) => Some(tokens.current().await.map_err(|fault| self.failed(fault))?),
            None => None,
        };
        let login = self.sasl.login.clone();
        let host = self.address.host.clone();
        let begin = move || login.begin(Beginning { host: &host, token: token.as_ref(), rng: &mut OsRng });
        let mut exchange = self.compute(begin).await?;
        self.handshake(line).await?;
        let mut received = Bytes::new();
        let mut renew_at = None;
        loop {
            let step;
            (step, exchange) = self.compute(move || Ok((exchange.step(&received)?, exchange))).await?;
            let ClientStep::Send(bytes) = step else { break };
            let request = SaslAuthenticateRequest { auth_bytes: bytes.into() };
            let sent = Instant::now();
            let response = self.call(line, &request, self.authenticate_version).await?;
            self.check(ErrorCode::from_code(response.error_code), response.error_message)?;
            received = response.auth_bytes;
            renew_at = renewal_delay(response.session_lifetime_ms, &mut OsRng).map(|delay| sent + delay);
        }
        self.renew_at = renew_at;
        Ok(())
    }

    /// Runs a part of the mechanism; on another thread if it may wait for the network, as Kerberos does.
    async fn compute<T: Send + 'static>(
        &self,
        part: impl FnOnce() -> Result<T, MechanismFault> + Send + 'static,
    ) -> Result<T, ClientFault> {
        let result = match self.sasl.login.blocks() {
            true => {
                let turn = self.sasl.turn.clone().lock_owned().await;
                let in_turn = move || {
                    let _turn = turn;
                    part()
                };
                tokio::task::spawn_blocking(in_turn).await.map_err(|_| self.disconnected())?
            }
            false => part(),
        };
        result.map_err(|fault| self.failed(AuthenticationFault::of_exchange(fault)))
    }

    async fn handshake(&self, line: &mut Line) -> Result<(), ClientFault> {
        let mechanism = self.sasl.login.mechanism().name();
        let request = SaslHandshakeRequest { mechanism: mechanism.to_owned() };
        let response = self.call(line, &request, HANDSHAKE_VERSION).await?;
        let error = ErrorCode::from_code(response.error_code);
        let enabled = response.mechanisms.join(", ");
        let cause = match error {
            ErrorCode::None => return Ok(()),
            ErrorCode::UnsupportedSaslMechanism => {
                format!(
                    "Client SASL mechanism '{mechanism}' not enabled in the server, enabled mechanisms are [{enabled}]"
                )
            }
            // Kafka accepts one re-authentication per second; a new connection has no such limit.
            ErrorCode::IllegalSaslState if self.renew_at.is_some() => return Err(self.disconnected()),
            ErrorCode::IllegalSaslState => format!(
                "Unexpected handshake request with client mechanism {mechanism}, enabled mechanisms are [{enabled}]. If \
                 the listener does not use SASL, set security.protocol to PLAINTEXT or SSL"
            ),
            _ => format!("The handshake for mechanism {mechanism} has failed with {}", error.name()),
        };
        Err(self.failed(AuthenticationFault::Sasl { error, cause }))
    }

    fn check(&self, error: ErrorCode, message: Option<String>) -> Result<(), ClientFault> {
        if error.is_none() {
            return Ok(());
        }
        if let Some(tokens) = &self.sasl.tokens {
            tokens.refused();
        }
        let cause = message.filter(|text| !text.is_empty()).unwrap_or_else(|| error.name().to_owned());
        Err(self.failed(AuthenticationFault::Sasl { error, cause }))
    }

    async fn call<Q: Request>(
        &self,
        line: &mut Line,
        request: &Q,
        version: i16,
    ) -> Result<Q::Response, ClientFault> {
        let encode = |writer: &mut Writer, version| request.encode(writer, version);
        let frame = frame::request(Q::KEY, version, frame::SASL_ID, &self.client_id, &encode, Vec::new())?;
        line.send(&[frame]).await.map_err(|_| self.disconnected())?;
        let response = line.responses.recv().await.ok_or_else(|| self.disconnected())?;
        let (_, body) = frame::response(Q::KEY, version, response)?;
        Q::Response::from_bytes(body, version).map_err(|error| ClientFault::Malformed { api: Q::KEY, error })
    }

    fn failed(&self, fault: AuthenticationFault) -> ClientFault {
        ClientFault::unauthenticated(&self.address, fault)
    }

    fn disconnected(&self) -> ClientFault {
        ClientFault::Disconnected { address: self.address.clone() }
    }
}

/// Time until the next authentication. It is random, so that connections that were opened together do not renew together.
fn renewal_delay(lifetime_ms: i64, rng: &mut impl Rng) -> Option<Duration> {
    let lifetime = bounded(Duration::from_millis(u64::try_from(lifetime_ms).ok().filter(|ms| *ms > 0)?));
    Some(lifetime * (850 + (rng.next_u64() % 101) as u32) / 1000)
}

#[cfg(test)]
mod tests {
    use klamm_base::rng::SeededRng;

    use super::*;

    #[test]
    fn limited_sessions_are_renewed_before_their_end() {
        let mut rng = SeededRng::new(1);
        for _ in 0..100 {
            let delay = renewal_delay(10_000, &mut rng).expect("limited");
            assert!((8_500..=9_500).contains(&delay.as_millis()), "{delay:?}");
        }
        assert_eq!((renewal_delay(0, &mut rng), renewal_delay(-1, &mut rng)), (None, None));
        assert!(
            renewal_delay(i64::MAX, &mut rng)
                .is_some_and(|delay| Instant::now().checked_add(delay).is_some())
        );
    }
}
