//! The SASL session of a connection, with what each request has to know of it readable without a lock.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use klamm_base::Mono;
use klamm_base::lock::Mutex;
use klamm_security::sasl::{Expectation, SaslListener, Session};

#[derive(Debug)]
pub struct SaslState {
    /// The session is not shared with other connections, so a panic under its lock ends only this one.
    session: Mutex<Session>,
    /// All requests are allowed before this time, in microseconds.
    open_until: AtomicU64,
    is_exchanging_tokens: AtomicBool,
}

impl SaslState {
    pub fn new(listener: Arc<SaslListener>) -> SaslState {
        SaslState {
            session: Mutex::new(Session::new(listener)),
            open_until: AtomicU64::new(0),
            is_exchanging_tokens: AtomicBool::new(false),
        }
    }

    /// Whether the client is authenticated, and its session has not expired.
    pub fn is_open(&self, now: Mono) -> bool {
        now.0 < self.open_until.load(Ordering::Acquire)
    }

    pub fn is_exchanging_tokens(&self) -> bool {
        self.is_exchanging_tokens.load(Ordering::Acquire)
    }

    pub fn expectation(&self) -> Expectation {
        self.session.lock().expectation()
    }

    pub fn change<T>(&self, change: impl FnOnce(&mut Session) -> T) -> T {
        let mut session = self.session.lock();
        let result = change(&mut session);
        let (until, is_exchanging) = match session.expectation() {
            Expectation::Requests { until } => (until, false),
            Expectation::Token | Expectation::RawToken => (Mono::ZERO, true),
            Expectation::Handshake | Expectation::Nothing => (Mono::ZERO, false),
        };
        self.open_until.store(until.0, Ordering::Release);
        self.is_exchanging_tokens.store(is_exchanging, Ordering::Release);
        result
    }
}
