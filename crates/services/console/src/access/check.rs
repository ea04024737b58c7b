//! Asks the node whether credentials are valid at a client's address.

use std::net::IpAddr;

use klamm_operations::{Fault, FaultKind, Result};
use klamm_security::sasl::{Credentials, Mechanism};
use tracing::warn;

use crate::options::{Accounts, Options};
use crate::user::Account;

/// Runs on another thread, because hashing a password takes milliseconds. Without credentials the user is ANONYMOUS, which
/// has no account.
pub async fn check(
    options: &Options,
    credentials: Option<&Credentials>,
    address: IpAddr,
) -> Result<Option<Account>> {
    let mechanisms: Vec<_> = options.logins.iter().flat_map(|logins| logins.mechanisms.clone()).collect();
    let accounts = options.accounts.clone();
    let credentials = credentials.cloned();
    let checked = tokio::task::spawn_blocking(move || {
        let logged_in = credentials.map(|credentials| {
            account(&*accounts, &mechanisms, &credentials).map_err(|cause| {
                warn!("Failed authentication with {address} at the console ({cause})");
                refusal(&credentials)
            })
        });
        let account = logged_in.transpose()?;
        let name = account.as_ref().map_or("ANONYMOUS", |account| &account.name);
        match accounts.evades_host_acl(name, address) {
            true => Err(host_refusal(name, address)),
            false => Ok(account),
        }
    });
    checked.await.map_err(|_| Fault::new(FaultKind::Unavailable, "the credentials cannot be checked now"))?
}

/// Tries each mechanism that takes such credentials.
fn account(
    accounts: &dyn Accounts,
    mechanisms: &[Mechanism],
    credentials: &Credentials,
) -> std::result::Result<Account, String> {
    let mut cause = "no mechanism takes these credentials".to_owned();
    let logins = mechanisms.iter().filter_map(|mechanism| credentials.login(*mechanism));
    for login in logins.filter(|_| credentials.is_well_formed()) {
        match accounts.log_in(&login) {
            Ok(identity) => {
                return Ok(Account { name: identity.name, login, authorization: credentials.field() });
            }
            Err(why) => cause = why,
        }
    }
    Err(cause)
}

fn refusal(credentials: &Credentials) -> Fault {
    let message = match credentials {
        Credentials::Basic { .. } => "the user name or the password is wrong",
        Credentials::Bearer(_) => "the token is invalid or has expired",
    };
    Fault::new(FaultKind::Unauthenticated, message)
}

fn host_refusal(user: &str, address: IpAddr) -> Fault {
    let message = format!(
        "ACLs give {user} fewer rights at your address, {address}, than at the console's, which is the one that brokers \
         see"
    );
    Fault::new(FaultKind::Forbidden, message)
        .with_remedy("use the command line, or a user whose ACLs are the same at both addresses")
}
