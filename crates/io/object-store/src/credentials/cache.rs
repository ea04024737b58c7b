//! Keeps the keys, and renews them with one request at a time. While they are valid, no other request waits for that.

use std::sync::Arc;
use std::time::Duration;

use klamm_base::lock::Mutex;
use tokio::time::Instant;
use tracing::warn;

use super::keys::Keys;
use super::source::Source;
use crate::blocking::Threads;
use crate::environment::Environment;
use crate::fault::Failure;
use crate::{LOGGER, time};

/// Time before their expiry at which keys are renewed. The instance's service has new ones at least this early.
const RENEWAL_LEAD: Duration = Duration::from_secs(300);

pub struct Credentials {
    source: Source,
    threads: Threads,
    /// Minimum time between renewals. Keys without an expiry, which come from files, are read again after it.
    pause: Duration,
    state: Mutex<State>,
    /// Held during a renewal.
    turn: Arc<tokio::sync::Mutex<()>>,
}

#[derive(Default)]
struct State {
    held: Option<Held>,
    /// The last renewal, if it has failed, and when.
    failed: Option<(Instant, Failure)>,
    /// When a refusal of the store has last caused a renewal.
    forced_at: Option<Instant>,
}

struct Held {
    keys: Arc<Keys>,
    renew_at: Instant,
    valid_until: Option<Instant>,
}

impl Credentials {
    pub fn new(source: Source, environment: &Environment) -> Arc<Credentials> {
        Arc::new(Credentials {
            source,
            threads: Threads::new(2, environment.patience / 3),
            pause: environment.patience / 3,
            state: Mutex::default(),
            turn: Arc::default(),
        })
    }

    /// Completes "credentials from".
    pub fn source_name(&self) -> String {
        self.source.name()
    }

    pub async fn get(self: &Arc<Self>) -> Result<Arc<Keys>, Failure> {
        if let Some((keys, is_due)) = self.valid() {
            if is_due && let Ok(turn) = self.turn.clone().try_lock_owned() {
                let credentials = self.clone();
                tokio::spawn(async move {
                    credentials.renew_or_warn().await;
                    drop(turn);
                });
            }
            return Ok(keys);
        }
        let asked_at = Instant::now();
        let _turn = self.turn.lock().await;
        if let Some((keys, _)) = self.valid() {
            return Ok(keys);
        }
        // Requests that have waited for a renewal, or come just after it, share its failure.
        let failed = self.state.lock().failed.clone();
        match failed {
            Some((at, failure)) if asked_at < at + self.pause / 10 => Err(failure),
            _ => self.renew().await,
        }
    }

    /// Renews keys that the store has refused, and returns whether there are other ones now.
    pub async fn replace(&self, refused: &Keys) -> bool {
        let _turn = self.turn.lock().await;
        let has_others = || self.state.lock().held.as_ref().is_some_and(|held| *held.keys != *refused);
        if !has_others() && self.state.lock().forced_at.is_none_or(|at| at.elapsed() >= self.pause) {
            self.state.lock().forced_at = Some(Instant::now());
            self.renew_or_warn().await;
        }
        has_others()
    }

    /// The keys unless they have expired, and whether they are to be renewed.
    fn valid(&self) -> Option<(Arc<Keys>, bool)> {
        let state = self.state.lock();
        let now = Instant::now();
        let held = state.held.as_ref().filter(|held| held.valid_until.is_none_or(|end| now < end))?;
        Some((held.keys.clone(), held.renew_at <= now))
    }

    async fn renew_or_warn(&self) {
        if let Err(failure) = self.renew().await {
            warn!(target: LOGGER, "{}; the previous credentials stay in use while they are valid", failure.cause);
        }
    }

    /// The caller has the turn.
    async fn renew(&self) -> Result<Arc<Keys>, Failure> {
        let fetched = Box::pin(self.source.fetch(&self.threads)).await;
        let mut state = self.state.lock();
        let now = Instant::now();
        match fetched {
            Ok(keys) => {
                state.failed = None;
                Ok(state.held.insert(self.hold(keys, now)).keys.clone())
            }
            Err(failure) => {
                let cause = format!("cannot get credentials from {}: {}", self.source.name(), failure.cause);
                state.held.iter_mut().for_each(|held| held.renew_at = now + self.pause);
                Err(state.failed.insert((now, Failure { cause, ..failure })).1.clone())
            }
        }
    }

    /// Keys that arrive expired are used for a while: this clock may be wrong, and S3 accepts those of an instance during
    /// outages of their issuer.
    fn hold(&self, keys: Keys, now: Instant) -> Held {
        let seconds_left = keys.expires_at.map(|at| u64::try_from(at - time::now()).unwrap_or(0));
        let lifetime = seconds_left.map(|seconds| Duration::from_secs(seconds).max(2 * self.pause));
        let fresh = lifetime.map_or(self.pause, |lifetime| lifetime - RENEWAL_LEAD.min(lifetime / 2));
        Held {
            keys: Arc::new(keys),
            renew_at: now + fresh,
            valid_until: lifetime.map(|lifetime| now + lifetime),
        }
    }
}
