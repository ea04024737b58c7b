//! Finds out who sends a request.
//!
//! A session only stands for the credentials with which it began. They are checked again every few seconds, so a session
//! ends when its password is changed, its user deleted or its token expired.
//!
//! - `sessions`: cookies and their credentials; `users`: the users of valid credentials
//! - `check`: asks the node about credentials; `login_throttle`: slows wrong ones down

mod check;
mod login_throttle;
mod sessions;
mod users;

use std::net::IpAddr;
use std::rc::Rc;

use klamm_http::Request;
use klamm_operations::{Fault, FaultKind, Result};
use klamm_security::sasl::Credentials;

use crate::options::Options;
use crate::user::User;
use login_throttle::LoginThrottle;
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
}

pub struct Access {
    options: Rc<Options>,
    sessions: Sessions,
    guesses: LoginThrottle,
    pub users: Users,
}

impl Access {
    pub fn new(options: Rc<Options>) -> Access {
        let sessions = Sessions::new(options.listener.port, options.settings.session_lifetime);
        Access { sessions, guesses: LoginThrottle::default(), users: Users::new(options.clone()), options }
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

    async fn user_of_guess(&self, credentials: &Credentials, sender: &Sender) -> Result<Rc<User>> {
        self.guesses.attempt(sender.address, self.users.of(Some(credentials), sender.address)).await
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
