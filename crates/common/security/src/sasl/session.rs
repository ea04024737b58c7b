//! The authentication of one connection, and its repetitions (KIP-368). Kafka: `SaslServerAuthenticator`.
//!
//! | State | Input | Next state |
//! |---|---|---|
//! | `Start` | handshake with an enabled mechanism | `Exchanging` |
//! | `Exchanging` | token | `Exchanging`, `Authenticated` or `Refusing` |
//! | `Authenticated` | handshake, if the session expires | `Exchanging`; with another mechanism `Refusing` |
//! | `Refusing` | token | `Failed` |
//! | any | wrong credentials, or any other input | `Failed` |

use std::fmt;
use std::sync::Arc;

use klamm_base::Mono;

use super::listener::SaslListener;
use super::mechanism::Mechanism;
use super::server::{Identity, QuotedText, Rejection, SaslContext, ServerExchange, ServerStep};

/// Minimum time between two re-authentications of a connection.
const REAUTHENTICATION_INTERVAL_MS: i64 = 1_000;

pub struct Session {
    listener: Arc<SaslListener>,
    state: State,
    /// Mechanism of the last accepted handshake.
    mechanism: Option<Mechanism>,
    /// Tokens are frames of their own, not SaslAuthenticate requests: the handshake had version 0.
    is_raw: bool,
    /// The user of the first authentication. It never changes.
    user: Option<String>,
    last_reauthentication: Option<Mono>,
    failure: Option<AuthenticationFailure>,
}

enum State {
    Start,
    Exchanging {
        exchange: Box<dyn ServerExchange>,
        max_reauth_ms: i64,
    },
    /// The next token gets this rejection.
    Refusing(Rejection),
    Authenticated {
        until: Mono,
    },
    Failed,
}

/// What a connection may send next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Expectation {
    /// ApiVersions or SaslHandshake.
    Handshake,
    /// SaslAuthenticate.
    Token,
    /// A frame that is a token.
    RawToken,
    /// Any request until this time; SaslHandshake also after it.
    Requests {
        until: Mono,
    },
    Nothing,
}

/// The outcome of a handshake.
#[derive(Debug, PartialEq, Eq)]
pub enum Handshake {
    Accepted,
    /// UNSUPPORTED_SASL_MECHANISM; the connection must be closed.
    Unsupported(AuthenticationFailure),
    /// ILLEGAL_SASL_STATE; nothing has changed.
    NotNow,
}

/// The outcome of a token that is not rejected.
#[derive(Debug, PartialEq, Eq)]
pub enum Progress {
    Challenge(Vec<u8>),
    /// A `lifetime_ms` of 0 means that the session does not expire.
    Authenticated {
        last_token: Option<Vec<u8>>,
        identity: Identity,
        lifetime_ms: i64,
    },
}

/// Why a connection is closed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuthenticationFailure {
    /// Kafka's message for the client.
    pub message: String,
    /// The reason, for the server's log.
    pub cause: String,
    /// The name that the client has given, or that it had before.
    pub user: Option<String>,
    pub mechanism: Option<Mechanism>,
    stage: Stage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    First,
    Again,
    Expired,
}

impl Session {
    pub fn new(listener: Arc<SaslListener>) -> Session {
        let state = State::Start;
        Session {
            listener,
            state,
            mechanism: None,
            is_raw: false,
            user: None,
            last_reauthentication: None,
            failure: None,
        }
    }

    pub fn listener(&self) -> &Arc<SaslListener> {
        &self.listener
    }

    /// The mechanism of the last accepted handshake.
    pub fn mechanism(&self) -> Option<Mechanism> {
        self.mechanism
    }

    pub fn expectation(&self) -> Expectation {
        match self.state {
            State::Start => Expectation::Handshake,
            State::Exchanging { .. } | State::Refusing(_) if self.is_raw => Expectation::RawToken,
            State::Exchanging { .. } | State::Refusing(_) => Expectation::Token,
            State::Authenticated { until } => Expectation::Requests { until },
            State::Failed => Expectation::Nothing,
        }
    }

    /// The client has sent SaslHandshake.
    pub fn handshake(&mut self, name: &str, version: i16, now: Mono) -> Handshake {
        let is_soon = |last: Mono| now.ms_since(last) < REAUTHENTICATION_INTERVAL_MS;
        match self.state {
            State::Start => {}
            State::Authenticated { until }
                if until != Mono::NEVER && !self.last_reauthentication.is_some_and(is_soon) =>
            {
                self.last_reauthentication = Some(now);
            }
            _ => return Handshake::NotNow,
        }
        let Some(enabled) = self.listener.find(name) else {
            let enabled = self.listener.mechanism_names().join(", ");
            let cause = format!(
                "the client asks for mechanism {}, but sasl.enabled.mechanisms has {enabled}",
                QuotedText(name)
            );
            return Handshake::Unsupported(self.fail(Rejection::because(cause)));
        };
        self.is_raw = version == 0;
        self.state = match *self.mechanism.get_or_insert(enabled.mechanism) {
            first if first == enabled.mechanism => State::Exchanging {
                exchange: enabled.acceptor.clone().begin(),
                max_reauth_ms: enabled.max_reauth_ms,
            },
            first => State::Refusing(Rejection::telling(
                format!(
                    "SASL mechanism '{name}' requested by client is not supported for re-authentication of \
                     mechanism '{first}'"
                ),
                format!("the client asks for another mechanism, {name}"),
            )),
        };
        Handshake::Accepted
    }

    /// The client has sent a token.
    ///
    /// # Errors
    /// The connection must be closed.
    pub fn token(
        &mut self,
        token: &[u8],
        now: Mono,
        around: &mut SaslContext<'_>,
    ) -> Result<Progress, AuthenticationFailure> {
        let (mut exchange, max_reauth_ms) = match std::mem::replace(&mut self.state, State::Failed) {
            State::Exchanging { exchange, max_reauth_ms } => (exchange, max_reauth_ms),
            State::Refusing(rejection) => return Err(self.fail(rejection)),
            _ => return Err(self.fail(Rejection::because("a token came without a handshake"))),
        };
        // The host limits frames only before the first authentication.
        if token.len() > self.listener.frame_bytes_max() {
            let cause = format!("a token has {} bytes, more than sasl.server.max.receive.size", token.len());
            return Err(self.fail(Rejection::because(cause)));
        }
        match exchange.step(token, around).map_err(|rejection| self.fail(rejection))? {
            ServerStep::Challenge(challenge) => {
                self.state = State::Exchanging { exchange, max_reauth_ms };
                Ok(Progress::Challenge(challenge))
            }
            ServerStep::Refusal(challenge, rejection) => {
                self.state = State::Refusing(rejection);
                Ok(Progress::Challenge(challenge))
            }
            ServerStep::Done { last_token, identity } => {
                self.check_user(&identity.name).map_err(|rejection| self.fail(rejection))?;
                let of_credential = identity.expires_ms.map(|at| at.saturating_sub(around.now_ms).max(1));
                let lifetime_ms =
                    of_credential.into_iter().chain(Some(max_reauth_ms).filter(|ms| *ms > 0)).min();
                // A session that expires in the far future can still be renewed.
                let until =
                    lifetime_ms.map_or(Mono::NEVER, |ms| now.plus_ms(ms).min(Mono(Mono::NEVER.0 - 1)));
                self.state = State::Authenticated { until };
                Ok(Progress::Authenticated { last_token, identity, lifetime_ms: lifetime_ms.unwrap_or(0) })
            }
        }
    }

    fn check_user(&mut self, name: &str) -> Result<(), Rejection> {
        // Envelopes and responses contain the name as a string of the protocol.
        if name.len() > i16::MAX as usize / 4 {
            return Err(Rejection::because(format!("the name of user {} is too long", QuotedText(name))));
        }
        match self.user.get_or_insert_with(|| name.to_owned()) {
            first if first == name => Ok(()),
            first => Err(Rejection::telling(
                format!("Cannot change principals during re-authentication from User.{first}: User.{name}"),
                format!("user {} comes back as {}", QuotedText(first), QuotedText(name)),
            )),
        }
    }

    /// The client has sent a request of this API instead of a token, or after the end of its session.
    pub fn unexpected(&mut self, api: &str) -> AuthenticationFailure {
        if let (State::Authenticated { .. }, Some(user)) = (&self.state, &self.user) {
            let cause =
                format!("user {} has not authenticated again before a request ({api})", QuotedText(user));
            let expired =
                AuthenticationFailure { stage: Stage::Expired, ..self.fail(Rejection::because(cause)) };
            return self.failure.insert(expired).clone();
        }
        let cause = match self.state {
            State::Start => format!(
                "a request ({api}) came before the handshake: set security.protocol=SASL_PLAINTEXT or SASL_SSL in the client"
            ),
            _ => format!("a request ({api}) came instead of a token"),
        };
        self.fail(Rejection::because(cause))
    }

    /// The failure of a client that has left without waiting for the error. Silence already tells that a password is wrong.
    pub fn abandoned(&mut self) -> Option<AuthenticationFailure> {
        let State::Refusing(rejection) = &self.state else { return self.failure.clone() };
        Some(self.fail(rejection.clone()))
    }

    fn fail(&mut self, Rejection { message, cause, user }: Rejection) -> AuthenticationFailure {
        self.state = State::Failed;
        let (stage, during) = match self.user {
            Some(_) => (Stage::Again, "re-authentication"),
            None => (Stage::First, "authentication"),
        };
        let name = self.mechanism.map_or("", Mechanism::name);
        let general = || {
            format!(
                "Authentication failed during {during} due to invalid credentials with SASL mechanism {name}"
            )
        };
        let message = message.unwrap_or_else(general);
        let user = user.or_else(|| self.user.clone());
        self.failure
            .insert(AuthenticationFailure { message, cause, user, mechanism: self.mechanism, stage })
            .clone()
    }
}

impl fmt::Debug for Session {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Session").field(&self.expectation()).finish()
    }
}

impl AuthenticationFailure {
    /// Whether the client had been authenticated before.
    pub fn is_repetition(&self) -> bool {
        self.stage != Stage::First
    }

    /// Whether the client has only missed the time to authenticate again.
    pub fn is_expired_session(&self) -> bool {
        self.stage == Stage::Expired
    }
}

impl fmt::Display for AuthenticationFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.stage {
            Stage::First => "Failed authentication",
            Stage::Again => "Failed re-authentication",
            Stage::Expired => "Expired session",
        })?;
        if let Some(mechanism) = self.mechanism {
            write!(f, " with {mechanism}")?;
        }
        write!(f, ": {}", self.cause)
    }
}
