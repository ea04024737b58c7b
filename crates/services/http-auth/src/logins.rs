//! Checks passwords and tokens, and remembers valid ones for a short time.

use std::cell::RefCell;
use std::collections::HashMap;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use klamm_client_core::runtime::now_ms;
use klamm_client_core::{AuthenticationFault, Cluster};
use klamm_security::sasl::{BearerToken, Credentials, Identity, Login};
use tokio::sync::Semaphore;

use crate::options::{AccessOptions, Authority};

/// Time for which valid credentials are not checked again.
const REMEMBERED_MS: i64 = 30_000;
/// Maximum number of remembered credentials.
const REMEMBERED_MAX: usize = 1024;
/// Maximum number of checks at the same time.
const CHECKS_MAX: usize = 4;
/// Delay after wrong credentials, which limits the rate of guesses.
const FAILURE_DELAY: Duration = Duration::from_millis(100);
/// Time for which all requests of an address wait in the queue, after one with credentials that are not remembered.
const QUEUED_TIME: Duration = Duration::from_secs(1);

pub enum LoginFault {
    /// The credentials are wrong. The text is the cause, for the log.
    Refused(String),
    /// The cluster cannot be asked.
    Unavailable(String),
}

pub struct Logins {
    /// For valid credentials, the user and the start and end of the validity in milliseconds since 1970.
    remembered: RefCell<HashMap<Credentials, (String, std::ops::Range<i64>)>>,
    checks: Semaphore,
    /// When each address last sent credentials that were not remembered.
    unknown: RefCell<HashMap<IpAddr, Instant>>,
}

impl Logins {
    pub fn new() -> Logins {
        Logins {
            remembered: RefCell::default(),
            checks: Semaphore::new(CHECKS_MAX),
            unknown: RefCell::default(),
        }
    }

    /// Checks the credentials and returns the name of their user.
    pub async fn user(
        &self,
        credentials: Credentials,
        address: IpAddr,
        options: &AccessOptions,
        cluster: &Cluster,
    ) -> Result<String, LoginFault> {
        if let Some(user) = self.recall_at_once(&credentials, address, Instant::now()) {
            return Ok(user);
        }
        let _permit = self.checks.acquire().await;
        if let Some(user) = self.recall(&credentials) {
            return Ok(user);
        }
        let mut cause = "no mechanism takes this kind of credentials".to_owned();
        for login in options.mechanisms.iter().filter_map(|mechanism| credentials.login(*mechanism)) {
            match check(login, &credentials, &options.authority, cluster).await {
                Ok(identity) => return Ok(self.remember(credentials, identity)),
                Err(LoginFault::Refused(why)) => cause = why,
                Err(fault) => return Err(fault),
            }
        }
        tokio::time::sleep(FAILURE_DELAY).await;
        Err(LoginFault::Refused(cause))
    }

    /// An address that may be guessing gets no quick response: its absence would reveal wrong credentials.
    fn recall_at_once(&self, credentials: &Credentials, address: IpAddr, now: Instant) -> Option<String> {
        let mut unknown = self.unknown.borrow_mut();
        unknown.retain(|_, time| now < *time + QUEUED_TIME);
        let user = self.recall(credentials);
        if user.is_none() {
            unknown.insert(address, now);
        }
        user.filter(|_| !unknown.contains_key(&address))
    }

    fn recall(&self, credentials: &Credentials) -> Option<String> {
        let remembered = self.remembered.borrow();
        let valid = remembered.get(credentials).filter(|(_, validity)| validity.contains(&now_ms()));
        valid.map(|(user, _)| user.clone())
    }

    fn remember(&self, credentials: Credentials, identity: Identity) -> String {
        let mut remembered = self.remembered.borrow_mut();
        let now_ms = now_ms();
        remembered.retain(|_, (_, validity)| validity.contains(&now_ms));
        if remembered.len() < REMEMBERED_MAX {
            let end_ms = identity.expires_ms.unwrap_or(i64::MAX).min(now_ms + REMEMBERED_MS);
            remembered.insert(credentials, (identity.name.clone(), now_ms..end_ms));
        }
        identity.name
    }
}

async fn check(
    login: Login,
    credentials: &Credentials,
    authority: &Authority,
    cluster: &Cluster,
) -> Result<Identity, LoginFault> {
    match authority {
        Authority::Broker(broker) => {
            let broker = broker.clone();
            let checked = tokio::task::spawn_blocking(move || broker.log_in(&login)).await;
            checked
                .map_err(|_| LoginFault::Unavailable("internal error".to_owned()))?
                .map_err(LoginFault::Refused)
        }
        Authority::Cluster { subject_claim, .. } => {
            connect(&login, cluster).await?;
            match credentials {
                Credentials::Basic { user, .. } => Ok(Identity::user(user)),
                Credentials::Bearer(token) => identity_of(token, subject_claim).map_err(LoginFault::Refused),
            }
        }
    }
}

async fn connect(login: &Login, cluster: &Cluster) -> Result<(), LoginFault> {
    let security =
        cluster.security().with_login(login).map_err(|fault| LoginFault::Unavailable(fault.to_string()))?;
    let connected = Cluster::with_security(cluster.options().clone(), security).any().await;
    connected.map(drop).map_err(|fault| match fault.authentication() {
        Some(AuthenticationFault::Sasl { cause, .. }) => LoginFault::Refused(cause.clone()),
        _ => LoginFault::Unavailable(fault.to_string()),
    })
}

/// The identity in a token that the cluster has accepted.
fn identity_of(token: &str, subject_claim: &str) -> Result<Identity, String> {
    let token = BearerToken::parse(token.as_bytes()).map_err(|fault| fault.to_string())?;
    Ok(Identity { expires_ms: Some(token.expires_ms), ..Identity::user(token.subject(subject_claim)?) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn right_credentials_wait_behind_wrong_ones_of_their_address() {
        let [right, wrong] = ["Basic YTpi", "Basic YTpj"].map(|field| Credentials::parse(field).unwrap());
        let [guesser, other] = [[127, 0, 0, 1], [127, 0, 0, 2]].map(IpAddr::from);
        let (logins, now) = (Logins::new(), Instant::now());
        logins.remember(right.clone(), Identity::user("a"));
        assert_eq!(logins.recall_at_once(&wrong, guesser, now), None);
        assert_eq!(logins.recall_at_once(&right, guesser, now), None);
        assert_eq!(logins.recall_at_once(&right, other, now).as_deref(), Some("a"));
        assert_eq!(logins.recall_at_once(&right, guesser, now + QUEUED_TIME).as_deref(), Some("a"));
    }
}
