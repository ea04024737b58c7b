//! Why other nodes do not respond. The node's own requests learn only that there is no response; the host knows the cause,
//! such as a refused connection or an expired certificate, and notes it here.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use klamm_base::Mono;
use klamm_base::owned::Mutex;

use super::peers::Peer;

/// Time for which a fault is kept when no further request ends. It covers the pause before the next attempt.
const KEPT_MS: i64 = 10_000;
/// Longer than any request.
const RESTART_KEPT_MS: i64 = 600_000;

#[derive(Default)]
pub struct PeerFaults {
    silences: Mutex<BTreeMap<Peer, Silence>>,
    /// When a new process was last seen at each address.
    restarts: Mutex<BTreeMap<Peer, Mono>>,
    /// Spares each response of a healthy cluster the lock.
    has_some: AtomicBool,
}

/// The requests to an address since its last response.
#[derive(Clone, Debug)]
pub struct Silence {
    /// Why the last one has failed.
    pub cause: String,
    /// Time from the beginning of the first one to the end of the last one.
    pub duration_ms: i64,
    since: Mono,
    kept_until: Mono,
}

impl PeerFaults {
    /// Notes that a request which began at `began` has failed. Returns whether it is the first since the last response.
    pub fn failed(&self, peer: &Peer, cause: String, began: Mono, now: Mono) -> bool {
        if self.restarts.lock().get(peer).is_some_and(|restart| began < *restart) {
            return false;
        }
        let mut silences = self.silences.lock();
        let earlier = silences.get(peer);
        let since = earlier.map_or(began, |earlier| earlier.since);
        // The next attempt may take as long as this one.
        let next_end = now.plus_ms(now.ms_since(began) + KEPT_MS);
        let kept_until = earlier.map_or(next_end, |earlier| earlier.kept_until.max(next_end));
        self.has_some.store(true, Ordering::Release);
        silences
            .insert(peer.clone(), Silence { cause, duration_ms: now.ms_since(since), since, kept_until })
            .is_none()
    }

    pub fn responded(&self, peer: &Peer) {
        if self.has_some.load(Ordering::Acquire) {
            self.silences.lock().remove(peer);
        }
    }

    /// A broker has started or come back at this address. Requests to its earlier process may still time out, which says
    /// nothing about the new one.
    pub fn restarted(&self, peer: &Peer, now: Mono) {
        let mut restarts = self.restarts.lock();
        restarts.retain(|_, at| now < at.plus_ms(RESTART_KEPT_MS));
        restarts.insert(peer.clone(), now);
        drop(restarts);
        self.responded(peer);
    }

    /// The addresses that are still being tried. Forgets the others.
    pub fn current(&self, now: Mono) -> BTreeMap<Peer, Silence> {
        let mut silences = self.silences.lock();
        silences.retain(|_, silence| now < silence.kept_until);
        self.has_some.store(!silences.is_empty(), Ordering::Release);
        silences.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_silence_ends_with_a_response_or_with_the_attempts() {
        let at = |seconds: i64| Mono::ZERO.plus_ms(seconds * 1000);
        let (faults, peer) = (PeerFaults::default(), Peer { host: "b".to_owned(), port: 1 });
        assert!(faults.failed(&peer, "refused".to_owned(), at(0), at(0)));
        assert!(!faults.failed(&peer, "timed out".to_owned(), at(1), at(31)));
        let silence = &faults.current(at(62))[&peer];
        assert_eq!((&*silence.cause, silence.duration_ms), ("timed out", 31_000));
        assert!(faults.current(at(71)).is_empty());

        assert!(faults.failed(&peer, "refused".to_owned(), at(80), at(80)));
        faults.responded(&peer);
        assert!(faults.current(at(80)).is_empty());

        faults.restarted(&peer, at(100));
        assert!(!faults.failed(&peer, "timed out".to_owned(), at(90), at(120)));
        assert!(faults.current(at(120)).is_empty());
    }
}
