//! The users who have sent a request in the last minutes, by their credentials.

use std::cell::RefCell;
use std::collections::HashMap;
use std::net::IpAddr;
use std::rc::Rc;
use std::time::Duration;

use klamm_audit::{Client, Service};
use klamm_operations::{FaultKind, Result};
use klamm_security::sasl::Credentials;
use tokio::time::Instant;

use super::check::check;
use crate::options::Options;
use crate::user::{Account, User};

/// Time for which valid credentials are not checked again.
pub const RECHECK_INTERVAL: Duration = Duration::from_secs(5);
/// Time without a request after which a user's connections and state are dropped. Their sessions continue.
const ABSENCE_MAX: Duration = Duration::from_secs(300);
/// Maximum number of users. The least recently active one is evicted.
const USERS_MAX: usize = 128;

/// The digest of the credentials; `None` in a console without logins.
type Key = Option<[u8; 32]>;

struct Present {
    user: Rc<User>,
    last_request: Instant,
    /// The addresses at which the credentials are valid, with the time of the check.
    checks: Vec<(IpAddr, Instant)>,
}

pub struct Users {
    options: Rc<Options>,
    present: RefCell<HashMap<Key, Present>>,
}

impl Users {
    pub fn new(options: Rc<Options>) -> Users {
        Users { options, present: RefCell::default() }
    }

    /// A console without logins ignores the credentials.
    pub(super) async fn of(&self, credentials: Option<&Credentials>, address: IpAddr) -> Result<Rc<User>> {
        let credentials = credentials.filter(|_| self.options.logins.is_some());
        let key = credentials.map(Credentials::digest);
        if let Some(user) = self.checked_recently(key, address) {
            return Ok(user);
        }
        let account = check(&self.options, credentials, address).await.inspect_err(|fault| {
            if fault.kind == FaultKind::Unauthenticated {
                self.present.borrow_mut().remove(&key);
            }
        })?;
        if let Some((account, credentials)) = account.as_ref().zip(credentials) {
            self.options
                .audit
                .login(&Client::new(Service::Console, &account.name, address), credentials.scheme());
        }
        self.admit(key, account, address)
    }

    fn checked_recently(&self, key: Key, address: IpAddr) -> Option<Rc<User>> {
        let mut all = self.present.borrow_mut();
        let present = all.get_mut(&key)?;
        present.checks.retain(|(_, time)| time.elapsed() < RECHECK_INTERVAL);
        present.checks.iter().any(|(checked, _)| *checked == address).then(|| present.user.clone())
    }

    fn admit(&self, key: Key, account: Option<Account>, checked: IpAddr) -> Result<Rc<User>> {
        let mut all = self.present.borrow_mut();
        let now = Instant::now();
        let (user, mut checks) = match all.remove(&key) {
            Some(present) => (present.user, present.checks),
            None => (Rc::new(User::new(&self.options, account)?), Vec::new()),
        };
        if all.len() >= USERS_MAX {
            let oldest = all.values().map(|present| present.last_request).min();
            all.retain(|_, present| Some(present.last_request) != oldest);
        }
        checks.push((checked, now));
        all.insert(key, Present { user: user.clone(), last_request: now, checks });
        Ok(user)
    }

    pub fn forget(&self, credentials: &Credentials) {
        self.present.borrow_mut().remove(&Some(credentials.digest()));
    }

    pub fn clear_caches(&self) {
        self.present.borrow().values().for_each(|present| present.user.cache.clear());
    }

    pub fn expire(&self) {
        let mut all = self.present.borrow_mut();
        all.retain(|_, present| present.last_request.elapsed() < ABSENCE_MAX);
        all.values().for_each(|present| present.user.cache.expire());
    }
}
