//! Finds out who sends a request.
//!
//! A session only stands for the credentials with which it began. They are checked again every few seconds, so a session
//! ends when its password is changed, its user deleted or its token expired.
//!
//! - `sessions`: cookies and their credentials; `users`: the users of valid credentials
//! - `check`: asks the node about credentials

mod check;
mod sessions;
mod users;

use std::net::IpAddr;
use std::rc::Rc;

use klamm_access::{LoginFault, Logins};
use klamm_audit::{Client, Service};
use klamm_http::Request;
use klamm_operations::{Fault, FaultKind, Result};
use klamm_security::sasl::{Credentials, Identity};

use crate::options::Options;
use crate::user::User;
use sessions::Sessions;
pub use users::RECHECK_INTERVAL;
use users::Users;

/// The address and credentials of a request. Not `Debug`: it contains secrets.
pub struct Sender {
    pub address: IpAddr,
    cookies: String,
    authorization: String,
    /// Also true behind a proxy that ends TLS.
    uses_https: bool,
}

impl Sender {
    pub fn of(Request { head, peer, .. }: &Request) -> Sender {
        Sender {
            address: peer.address.ip().to_canonical(),
            cookies: head.field("cookie"),
            authorization: head.field("authorization"),
            uses_https: peer.is_encrypted || head.field("origin").starts_with("https:"),
        }
    }

    /// The sender with this name, for the audit log.
    pub fn client(&self, user: &str) -> Client {
        Client::new(Service::Console, user, self.address)
    }

    pub fn has_password_or_token(&self) -> bool {
        Credentials::parse(&self.authorization).is_some()
    }
}

pub struct Access {
    options: Rc<Options>,
    sessions: Sessions,
    guesses: Logins,
    pub users: Users,
}

impl Access {
    pub fn new(options: Rc<Options>) -> Access {
        let sessions = Sessions::new(options.listener.port, options.settings.session_lifetime);
        Access {
            sessions,
            guesses: Logins::new(RECHECK_INTERVAL),
            users: Users::new(options.clone()),
            options,
        }
    }

    /// The cookie comes first, because a proxy may have its own use for `Authorization`.
    pub async fn user(&self, sender: &Sender) -> Result<Rc<User>> {
        if self.options.logins.is_none() {
            return self.users.of(None, sender.address).await;
        }
        if let Some(credentials) = self.sessions.find(&sender.cookies) {
            return self.user_of_session(&credentials, sender).await;
        }
        let credentials = Credentials::parse(&sender.authorization).ok_or_else(|| {
            Fault::new(FaultKind::Unauthenticated, "you are not logged in").with_remedy(
                "log in, or send Authorization with the password or token of a user of the cluster",
            )
        })?;
        self.user_of_guess(&credentials, sender).await
    }

    async fn user_of_session(&self, credentials: &Credentials, sender: &Sender) -> Result<Rc<User>> {
        self.users.of(Some(credentials), sender.address).await.map_err(|fault| {
            if fault.kind != FaultKind::Unauthenticated {
                return fault;
            }
            self.sessions.end_all_with(credentials);
            Fault::new(fault.kind, "the credentials of your session are no longer valid")
                .with_remedy("log in again")
        })
    }

    /// Credentials without a session may be guesses, so they first pass the limits of all HTTP services.
    async fn user_of_guess(&self, credentials: &Credentials, sender: &Sender) -> Result<Rc<User>> {
        let user = || self.users.of(Some(credentials), sender.address);
        let check = Box::pin(async {
            match user().await {
                Err(fault) if fault.kind == FaultKind::Unauthenticated => {
                    Err(LoginFault::Refused(fault.message))
                }
                Err(fault) if fault.kind != FaultKind::Forbidden => {
                    Err(LoginFault::Unavailable(fault.message))
                }
                // The verdict counts for all addresses, so it must not depend on the ACLs for this one.
                _ => Ok(Identity::user("")),
            }
        });
        let result = match self.guesses.user(credentials, sender.address, check).await {
            Ok(_) => user().await,
            Err(LoginFault::Refused(message)) => Err(Fault::new(FaultKind::Unauthenticated, message)),
            Err(LoginFault::Unavailable(message)) => Err(Fault::new(FaultKind::Unavailable, message)),
        };
        if let Err(Fault { kind: FaultKind::Unauthenticated | FaultKind::Forbidden, message, .. }) = &result {
            self.options.audit.failed_login(
                &sender.client(credentials.user()),
                credentials.scheme(),
                message,
            );
        }
        result
    }

    /// Begins a session. Returns the value of `Set-Cookie` too.
    pub async fn log_in(&self, credentials: Credentials, sender: &Sender) -> Result<(Rc<User>, String)> {
        let user = self.user_of_guess(&credentials, sender).await?;
        // Otherwise each page would show the same error.
        user.cluster.any().await.map_err(|fault| {
            let message = format!("the console cannot connect to {}: {fault}", self.options.cluster.address);
            Fault::new(FaultKind::Unavailable, message).with_remedy(
                "the node must reach this advertised address and trust its certificate; klamm.console.sasl.listener \
                 selects another listener",
            )
        })?;
        self.sessions.end(&sender.cookies);
        let key =
            self.sessions.begin(user.name().unwrap_or_default(), credentials, &mut *(self.options.rng)());
        Ok((user, self.sessions.cookie(Some(&key), sender.uses_https)))
    }

    /// Returns the value of `Set-Cookie`.
    pub fn log_out(&self, sender: &Sender) -> String {
        if let Some(credentials) = self.sessions.end(&sender.cookies) {
            self.users.forget(&credentials);
        }
        self.sessions.cookie(None, sender.uses_https)
    }

    pub fn expire(&self) {
        self.sessions.expire();
        self.users.expire();
    }
}
