//! Asks the broker or the cluster whether a password or a token is valid.

use klamm_client_core::{AuthenticationFault, Cluster};
use klamm_security::sasl::{BearerToken, Credentials, Identity, Login};

use crate::options::{AccessOptions, Authority};

pub enum LoginFault {
    /// The credentials are wrong. The text is the cause, for the log.
    Refused(String),
    /// The cluster cannot be asked.
    Unavailable(String),
}

/// Tries each mechanism that takes this kind of credentials.
pub async fn identify(
    credentials: &Credentials,
    options: &AccessOptions,
    cluster: &Cluster,
) -> Result<Identity, LoginFault> {
    // A user may be known to only one of the mechanisms, so no single cause is the true one.
    let mut causes = Vec::new();
    for login in options.mechanisms.iter().filter_map(|mechanism| credentials.login(*mechanism)) {
        match check(login, credentials, &options.authority, cluster).await {
            Err(LoginFault::Refused(why)) => causes.push(why),
            result => return result,
        }
    }
    if causes.is_empty() {
        causes.push("no mechanism takes this kind of credentials".to_owned());
    }
    Err(LoginFault::Refused(causes.join("; ")))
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
