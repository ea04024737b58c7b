//! Sessions of browsers. A cookie has a random key; the credentials stay in the console's memory.

use std::cell::RefCell;
use std::time::Duration;

use klamm_base::rng::Rng;
use klamm_security::sasl::Credentials;
use tokio::time::Instant;

/// Maximum number of sessions. Another one ends the oldest.
const SESSIONS_MAX: usize = 1024;
/// Maximum number of sessions of one user, who can therefore not end those of the others.
const OF_USER_MAX: usize = 16;

struct Session {
    digest: [u8; 32],
    user: String,
    credentials: Credentials,
    ends: Instant,
}

pub struct Sessions {
    cookie_name: String,
    lifetime: Duration,
    /// The oldest first.
    open: RefCell<Vec<Session>>,
}

impl Sessions {
    /// The name of the cookie has the port, because browsers send a cookie to all ports of a host.
    pub fn new(port: u16, lifetime: Duration) -> Sessions {
        Sessions { cookie_name: format!("klamm-console-{port}"), lifetime, open: RefCell::default() }
    }

    /// Returns the key.
    pub fn begin(&self, user: &str, credentials: Credentials, rng: &mut dyn Rng) -> String {
        let key: String = (0..4).map(|_| format!("{:016x}", rng.next_u64())).collect();
        let mut open = self.open.borrow_mut();
        let own: Vec<_> = (0..open.len()).filter(|index| open[*index].user == user).collect();
        if own.len() >= OF_USER_MAX || open.len() >= SESSIONS_MAX {
            open.remove(if own.len() >= OF_USER_MAX { own[0] } else { 0 });
        }
        let ends = Instant::now() + self.lifetime;
        open.push(Session { digest: digest(&key), user: user.to_owned(), credentials, ends });
        key
    }

    /// The value of `Set-Cookie`. Without a key it removes the cookie.
    pub fn cookie(&self, key: Option<&str>, uses_https: bool) -> String {
        let (key, seconds) = key.map_or(("", 0), |key| (key, self.lifetime.as_secs().max(1)));
        let name = &self.cookie_name;
        let secure = if uses_https { "; Secure" } else { "" };
        format!("{name}={key}; Max-Age={seconds}; Path=/api/v1; HttpOnly; SameSite=Strict{secure}")
    }

    /// `cookies` is the value of the header field.
    pub fn find(&self, cookies: &str) -> Option<Credentials> {
        self.position(cookies).map(|index| self.open.borrow()[index].credentials.clone())
    }

    pub fn end(&self, cookies: &str) -> Option<Credentials> {
        self.position(cookies).map(|index| self.open.borrow_mut().remove(index).credentials)
    }

    pub fn end_all_with(&self, credentials: &Credentials) {
        let digest = credentials.digest();
        self.open.borrow_mut().retain(|session| session.credentials.digest() != digest);
    }

    pub fn expire(&self) {
        let now = Instant::now();
        self.open.borrow_mut().retain(|session| session.ends > now);
    }

    fn position(&self, cookies: &str) -> Option<usize> {
        self.expire();
        let mut pairs = cookies.split([';', ',']).filter_map(|pair| pair.trim().split_once('='));
        let wanted = digest(pairs.find(|(name, _)| *name == self.cookie_name)?.1);
        self.open.borrow().iter().position(|session| session.digest == wanted)
    }
}

/// Keys are compared by their digests, so that the time of a comparison says nothing about them.
fn digest(key: &str) -> [u8; 32] {
    Credentials::Bearer(key.to_owned()).digest()
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Counter(u64);

    impl Rng for Counter {
        fn next_u64(&mut self) -> u64 {
            self.0 += 1;
            self.0
        }
    }

    fn begin(sessions: &Sessions, user: &str, rng: &mut Counter) -> String {
        format!("a=b; klamm-console-1={}", sessions.begin(user, Credentials::Bearer(user.to_owned()), rng))
    }

    #[test]
    fn a_user_with_many_sessions_ends_only_their_own() {
        let (sessions, rng) = (Sessions::new(1, Duration::from_secs(3600)), &mut Counter(0));
        let ann = begin(&sessions, "ann", rng);
        let bob: Vec<_> = (0..=SESSIONS_MAX).map(|_| begin(&sessions, "bob", rng)).collect();
        assert_eq!(bob.iter().filter(|cookies| sessions.find(cookies).is_some()).count(), OF_USER_MAX);
        assert!(sessions.find(&ann) == Some(Credentials::Bearer("ann".to_owned())));
        assert!(sessions.find(&ann.replace("console-1", "console-2")).is_none());
        assert!(sessions.end(&ann).is_some() && sessions.find(&ann).is_none());
    }

    #[test]
    fn a_session_ends_with_its_lifetime() {
        let sessions = Sessions::new(1, Duration::ZERO);
        assert!(sessions.find(&begin(&sessions, "ann", &mut Counter(0))).is_none());
    }
}
