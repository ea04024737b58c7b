//! The OAuth token for the next authentication. A token of an endpoint is shared by all connections.
//!
//! | Token of the endpoint | An authentication |
//! |---|---|
//! | none, or expired | waits for a new one |
//! | valid, before its refresh time | uses it |
//! | valid, after its refresh time | requests a new one and waits up to [`RENEWAL_WAIT`] for it; uses the old one meanwhile |

use std::io::Read;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use klamm_security::sasl::{BearerToken, Login, TokenSource};

use super::endpoint::{Endpoint, SETTING};
use super::fault::SecurityFault;
use crate::fault::authentication::AuthenticationFault;
use crate::runtime::background;
use crate::runtime::clock::now_ms;

/// Maximum time for which a slow endpoint delays an authentication while the old token is valid. Well below the timeouts
/// of the quorum's requests.
const RENEWAL_WAIT: Duration = Duration::from_millis(200);
/// Minimum time between a failed request to the endpoint and the next one.
const PAUSE_MS: i64 = 1_000;
/// Minimum age at which a token that a node has refused is replaced.
const REFUSED_AGE_MS: i64 = 10_000;
/// Maximum size of a file with a token.
const FILE_BYTES_MAX: u64 = 1 << 20;

pub struct Tokens {
    login: Login,
    endpoint: Option<Endpoint>,
    state: Mutex<State>,
    /// Locked during a request to the endpoint.
    turn: tokio::sync::Mutex<()>,
}

/// What the endpoint has sent last. Times are ms since 1970.
#[derive(Default)]
struct State {
    token: Option<BearerToken>,
    received_ms: i64,
    /// Time of the next request.
    refresh_ms: i64,
    /// Cause of the failure of the last request.
    failure: Option<String>,
}

impl State {
    fn valid(&self, now_ms: i64) -> Option<BearerToken> {
        self.token.clone().filter(|token| now_ms < token.expires_ms)
    }

    /// The result for an authentication; `None` when it is time for a request.
    fn current(&self, now_ms: i64) -> Option<Result<BearerToken, String>> {
        let last = self.valid(now_ms).map(Ok).or_else(|| self.failure.clone().map(Err));
        last.filter(|_| now_ms < self.refresh_ms)
    }
}

impl Tokens {
    /// The tokens of a login; `None` for mechanisms without tokens.
    pub fn of(login: &Login) -> Result<Option<Tokens>, SecurityFault> {
        let endpoint = match login.token_source() {
            None => return Ok(None),
            Some(TokenSource::Unsecured(_)) => None,
            Some(TokenSource::File(path)) => read_file(path).map(|_| None).map_err(SecurityFault::Sasl)?,
            Some(TokenSource::Endpoint(settings)) => Some(Endpoint::new(settings)?),
        };
        Ok(Some(Tokens { login: login.clone(), endpoint, state: Mutex::default(), turn: Default::default() }))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    /// Returns the token to log in with. A file is read each time, since another program replaces it.
    pub async fn current(self: &Arc<Tokens>) -> Result<BearerToken, AuthenticationFault> {
        let token = match self.login.token_source() {
            Some(TokenSource::Unsecured(unsecured)) => Ok(unsecured.token(now_ms())),
            Some(TokenSource::File(path)) => read_file(path),
            _ => self.of_endpoint().await,
        };
        token.map_err(|cause| AuthenticationFault::Token { cause })
    }

    /// A node has refused the token. The issuer may have replaced its keys.
    pub fn refused(&self) {
        let mut state = self.state();
        if state.failure.is_none() {
            state.refresh_ms = state.refresh_ms.min(state.received_ms + REFUSED_AGE_MS);
        }
    }

    async fn of_endpoint(self: &Arc<Tokens>) -> Result<BearerToken, String> {
        let old = {
            let state = self.state();
            match state.current(now_ms()) {
                Some(current) => return current,
                None => state.valid(now_ms()),
            }
        };
        if let Some(old) = old.as_ref().filter(|_| self.turn.try_lock().is_err()) {
            return Ok(old.clone());
        }
        // The request continues when this caller stops waiting.
        let renewal = background::runtime().spawn(self.clone().renew());
        let renewal = async { renewal.await.unwrap_or_else(|error| Err(error.to_string())) };
        match old {
            Some(old) => tokio::time::timeout(RENEWAL_WAIT, renewal).await.unwrap_or(Ok(old)),
            None => renewal.await,
        }
    }

    async fn renew(self: Arc<Tokens>) -> Result<BearerToken, String> {
        let _turn = self.turn.lock().await;
        let current = self.state().current(now_ms());
        if let Some(current) = current {
            return current;
        }
        let requested = self.endpoint.as_ref().ok_or(format!("{SETTING} is not set"))?.request().await;
        let now_ms = now_ms();
        let mut state = self.state();
        match requested {
            Ok(token) => {
                let refresh_ms = self.login.refresh_at_ms(&token, now_ms);
                *state = State { token: Some(token.clone()), received_ms: now_ms, refresh_ms, failure: None };
                Ok(token)
            }
            Err(cause) => {
                state.refresh_ms = now_ms + PAUSE_MS;
                state.failure = Some(cause.clone());
                state.valid(now_ms).ok_or(cause)
            }
        }
    }
}

fn read_file(path: &Path) -> Result<BearerToken, String> {
    let mut bytes = Vec::new();
    let read = std::fs::File::open(path).and_then(|file| file.take(FILE_BYTES_MAX).read_to_end(&mut bytes));
    let token = match read {
        Ok(_) => BearerToken::parse(&bytes).map_err(|fault| fault.to_string()),
        Err(error) => Err(error.to_string()),
    };
    token.map_err(|cause| format!("cannot read an OAuth token from {} ({SETTING}): {cause}", path.display()))
}
