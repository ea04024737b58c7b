//! Limits on the number of connections and on the rate of new ones. Kafka: `ConnectionQuotas`, one for the broker's
//! listeners and one for the controller's.
//!
//! | Limit | When it is reached |
//! |---|---|
//! | `max.connections` of all listeners | clients wait in the backlog until a connection ends; the connections that have been idle for longest are closed |
//! | `max.connections` of one listener | the same for that listener |
//! | `max.connection.creation.rate` of all listeners or of one | connections are accepted at that rate |
//! | `max.connections.per.ip` | further connections from that address are closed at once |
//! | the quota `connection_creation_rate` of an address | further connections from that address are closed after their throttle time, so that the client does not try again at once |
//!
//! The limits of all listeners do not apply to the inter-broker listener if there are others, so that clients cannot
//! keep brokers from connecting. When the limit is reached, Kafka closes a client's connection for each new one of a
//! broker. Here the total may exceed the limit by the brokers' connections, and by one for each further socket that
//! accepts. The limits are read for each connection, since they are dynamic.

pub mod limits;

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use klamm_base::lock::Mutex;
use tokio::sync::{Notify, Semaphore};
use tokio::time::Instant;

/// Interval at which the limits are read again while no connection can be accepted: they may have been raised.
const LOOK_AGAIN: Duration = Duration::from_millis(250);

/// Maximum burst after an idle time: the connections that the rate allows in this time.
const BURST: Duration = Duration::from_secs(1);

/// Maximum number of throttled connections that wait to be closed, because each has a file descriptor. Further ones are
/// closed at once.
const THROTTLED_MAX: usize = 128;

/// Maximum number of connections, and of new connections per second.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bounds {
    pub connections: usize,
    pub per_second: u32,
}

impl Bounds {
    pub const NONE: Bounds = Bounds { connections: usize::MAX, per_second: u32::MAX };
}

/// The `max.connections` limit that is reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Full {
    OfListener,
    OfAll,
}

/// Source of the current limits.
pub trait BoundsNow: Send + Sync {
    fn of_all(&self) -> Bounds;
    fn of_listener(&self, name: &str) -> Bounds;
    fn of_address(&self, address: IpAddr) -> usize;

    /// Counts a connection against the quota of its address. Returns the throttle time if it exceeds the quota.
    fn throttle(&self, _address: IpAddr) -> Option<Duration> {
        None
    }
}

/// Connection counts of all listeners.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AdmissionMetrics {
    /// Number of open connections.
    pub connections: usize,
    pub accepted: u64,
    /// Connections closed because of `max.connections.per.ip` or `connection_creation_rate`.
    pub refused: u64,
}

/// Connection counts of one listener.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListenerMetrics {
    pub name: Arc<str>,
    pub connections: usize,
    pub accepted: u64,
    pub refused: u64,
    /// By [`Unauthenticated`].
    pub unauthenticated: [u64; 3],
}

/// Why a connection was closed for its credentials.
#[derive(Clone, Copy)]
pub enum Unauthenticated {
    Failed,
    FailedAgain,
    Expired,
}

/// Counts connections and applies the limits.
pub struct Admission {
    bounds: Box<dyn BoundsNow>,
    counts: Mutex<Counts>,
    accepted: AtomicU64,
    refused: AtomicU64,
    left: Notify,
    /// Places for throttled connections.
    throttled: Arc<Semaphore>,
}

#[derive(Default)]
struct Counts {
    all: usize,
    by_address: HashMap<IpAddr, usize>,
    pace: Pace,
    by_listener: HashMap<Arc<str>, OfListener>,
}

#[derive(Default)]
struct OfListener {
    connections: usize,
    accepted: u64,
    refused: u64,
    unauthenticated: [u64; 3],
    pace: Pace,
}

/// Rate limit: each connection moves `used_until` ahead by the time that the rate gives it.
#[derive(Default)]
struct Pace {
    used_until: Option<Instant>,
}

impl Pace {
    /// Time until the next connection may be accepted.
    fn wait(&self, now: Instant) -> Duration {
        let ahead = self.used_until.map_or(Duration::ZERO, |until| until.saturating_duration_since(now));
        ahead.saturating_sub(BURST)
    }

    fn count(&mut self, per_second: u32, now: Instant) {
        let until = self.used_until.map_or(now, |until| until.max(now));
        self.used_until = Some(until + Duration::from_secs(1) / per_second.max(1));
    }
}

/// Counts one connection until it is dropped.
pub struct Ticket {
    admission: Arc<Admission>,
    listener: Arc<str>,
    address: IpAddr,
}

/// The limits for connections to one listener.
#[derive(Clone)]
pub struct Gate {
    admission: Arc<Admission>,
    listener: Arc<str>,
    /// The limits of all listeners do not apply.
    is_for_brokers: bool,
}

impl Admission {
    pub fn new(bounds: Box<dyn BoundsNow>) -> Arc<Admission> {
        Arc::new(Admission {
            bounds,
            counts: Mutex::default(),
            accepted: AtomicU64::new(0),
            refused: AtomicU64::new(0),
            left: Notify::new(),
            throttled: Arc::new(Semaphore::new(THROTTLED_MAX)),
        })
    }

    pub fn gate(self: &Arc<Self>, listener: Arc<str>, is_for_brokers: bool) -> Gate {
        Gate { admission: self.clone(), listener, is_for_brokers }
    }

    pub fn metrics(&self) -> AdmissionMetrics {
        AdmissionMetrics {
            connections: self.counts.lock().all,
            accepted: self.accepted.load(Ordering::Relaxed),
            refused: self.refused.load(Ordering::Relaxed),
        }
    }

    /// Counts of each listener that has accepted or refused a connection, by name.
    pub fn listeners(&self) -> Vec<ListenerMetrics> {
        let metrics = |(name, here): (&Arc<str>, &OfListener)| ListenerMetrics {
            name: name.clone(),
            connections: here.connections,
            accepted: here.accepted,
            refused: here.refused,
            unauthenticated: here.unauthenticated,
        };
        let mut listeners: Vec<_> = self.counts.lock().by_listener.iter().map(metrics).collect();
        listeners.sort_by(|a, b| a.name.cmp(&b.name));
        listeners
    }
}

impl Gate {
    /// Waits until one more connection may be accepted. Calls `full` repeatedly while `max.connections` is reached.
    pub async fn room(&self, full: impl Fn(Full)) {
        loop {
            let mut left = std::pin::pin!(self.admission.left.notified());
            // Before the counts are read, so that a connection that ends after that is noticed.
            left.as_mut().enable();
            let Some(wait) = self.wait(Instant::now()) else { return };
            self.full().into_iter().for_each(&full);
            let _ = tokio::time::timeout(wait, left).await;
        }
    }

    /// Time to wait before the next check; `None` when a connection may be accepted now.
    fn wait(&self, now: Instant) -> Option<Duration> {
        let bounds = &self.admission.bounds;
        let of_all = bounds.of_all();
        let of_listener = bounds.of_listener(&self.listener);
        let counts = self.admission.counts.lock();
        let here = counts.by_listener.get(&self.listener);
        let mut levels =
            vec![(here.map_or(0, |here| here.connections), here.map(|here| &here.pace), of_listener)];
        if !self.is_for_brokers {
            levels.push((counts.all, Some(&counts.pace), of_all));
        }
        if levels.iter().any(|(count, _, bounds)| *count >= bounds.connections || bounds.per_second == 0) {
            return Some(LOOK_AGAIN);
        }
        let wait = levels.iter().filter_map(|(_, pace, _)| Some(pace.as_ref()?.wait(now))).max()?;
        (wait > Duration::ZERO).then(|| wait.min(LOOK_AGAIN))
    }

    fn full(&self) -> Option<Full> {
        let bounds = &self.admission.bounds;
        let of_all = bounds.of_all();
        let of_listener = bounds.of_listener(&self.listener);
        let counts = self.admission.counts.lock();
        let here = counts.by_listener.get(&self.listener).map_or(0, |here| here.connections);
        if here >= of_listener.connections {
            return Some(Full::OfListener);
        }
        (!self.is_for_brokers && counts.all >= of_all.connections).then_some(Full::OfAll)
    }

    /// Returns an accepted socket if its address is within `connection_creation_rate`. Otherwise it is dropped after its
    /// throttle time, and does not count for other limits: it must not make the clients of other addresses wait.
    pub fn within_quota<S: Send + 'static>(&self, socket: S, address: IpAddr) -> Option<S> {
        let admission = &self.admission;
        let Some(time) = admission.bounds.throttle(address) else { return Some(socket) };
        admission.counts.lock().by_listener.entry(self.listener.clone()).or_default().refused += 1;
        admission.refused.fetch_add(1, Ordering::Relaxed);
        if let Ok(place) = admission.throttled.clone().try_acquire_owned() {
            tokio::spawn(async move {
                tokio::time::sleep(time).await;
                drop((socket, place));
            });
        }
        None
    }

    /// Counts an accepted connection; `None` when its address has reached `max.connections.per.ip`.
    pub fn ticket(&self, address: IpAddr) -> Option<Ticket> {
        let admission = &self.admission;
        let now = Instant::now();
        let bounds = &admission.bounds;
        let of_all = bounds.of_all();
        let of_listener = bounds.of_listener(&self.listener);
        let most = bounds.of_address(address);
        let mut counts = admission.counts.lock();
        let counts = &mut *counts;
        let here = counts.by_listener.entry(self.listener.clone()).or_default();
        // Refused connections count for the rate too.
        here.pace.count(of_listener.per_second, now);
        if !self.is_for_brokers {
            counts.pace.count(of_all.per_second, now);
        }
        let of_address = counts.by_address.entry(address).or_default();
        if *of_address >= most {
            if *of_address == 0 {
                counts.by_address.remove(&address);
            }
            here.refused += 1;
            admission.refused.fetch_add(1, Ordering::Relaxed);
            return None;
        }
        *of_address += 1;
        here.connections += 1;
        here.accepted += 1;
        counts.all += 1;
        admission.accepted.fetch_add(1, Ordering::Relaxed);
        Some(Ticket { admission: admission.clone(), listener: self.listener.clone(), address })
    }
}

impl Ticket {
    pub fn count(&self, why: Unauthenticated) {
        if let Some(here) = self.admission.counts.lock().by_listener.get_mut(&self.listener) {
            here.unauthenticated[why as usize] += 1;
        }
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        let mut counts = self.admission.counts.lock();
        counts.all -= 1;
        if let Some(here) = counts.by_listener.get_mut(&self.listener) {
            here.connections -= 1;
        }
        if let Some(of_address) = counts.by_address.get_mut(&self.address) {
            *of_address -= 1;
            if *of_address == 0 {
                counts.by_address.remove(&self.address);
            }
        }
        drop(counts);
        // Wakes all sockets that accept: each may wait for another limit.
        self.admission.left.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::Ipv4Addr;
    use std::sync::atomic::AtomicUsize;

    const A: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 0, 0, 1));
    const B: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 0, 0, 2));

    /// Limits of all listeners, of listener "B" and of address A.
    struct Fixed(Arc<AtomicUsize>, Bounds, usize);

    impl BoundsNow for Fixed {
        fn of_all(&self) -> Bounds {
            Bounds { connections: self.0.load(Ordering::Relaxed), ..Bounds::NONE }
        }

        fn of_listener(&self, name: &str) -> Bounds {
            if name == "B" { self.1 } else { Bounds::NONE }
        }

        fn of_address(&self, address: IpAddr) -> usize {
            if address == A { self.2 } else { usize::MAX }
        }

        fn throttle(&self, address: IpAddr) -> Option<Duration> {
            (address == A).then_some(Duration::from_millis(1))
        }
    }

    fn admission(all: usize, of_b: Bounds, of_a: usize) -> (Arc<Admission>, Arc<AtomicUsize>) {
        let all = Arc::new(AtomicUsize::new(all));
        (Admission::new(Box::new(Fixed(all.clone(), of_b, of_a))), all)
    }

    #[test]
    fn connections_above_the_limit_of_an_address_are_refused() {
        let (admission, _) = admission(10, Bounds::NONE, 2);
        let gate = admission.gate("A".into(), false);
        let (one, two) = (gate.ticket(A), gate.ticket(A));
        assert!(one.is_some() && two.is_some() && gate.ticket(A).is_none());
        assert!(gate.ticket(B).is_some(), "another address has its own count");
        drop(one);
        assert!(gate.ticket(A).is_some());
        drop(two);
        assert!(admission.counts.lock().by_address.is_empty(), "addresses without connections are forgotten");
        assert_eq!(admission.metrics(), AdmissionMetrics { connections: 0, accepted: 4, refused: 1 });
        let listeners = admission.listeners();
        assert_eq!(listeners.iter().map(|of| of.accepted).sum::<u64>(), 4);
        assert_eq!(listeners.iter().map(|of| of.refused).sum::<u64>(), 1);
    }

    #[test]
    fn a_bounded_number_of_throttled_connections_wait_to_be_closed() {
        let (admission, _) = admission(10, Bounds::NONE, usize::MAX);
        let (gate, socket) = (admission.gate("A".into(), false), Arc::new(()));
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().expect("a runtime");
        runtime.block_on(async {
            for _ in 0..2 * THROTTLED_MAX {
                assert!(gate.within_quota(socket.clone(), A).is_none());
            }
            assert!(gate.within_quota(socket.clone(), B).is_some());
            assert_eq!(Arc::strong_count(&socket), 1 + THROTTLED_MAX);
            let _all = admission.throttled.acquire_many(THROTTLED_MAX as u32).await;
            assert_eq!(Arc::strong_count(&socket), 1);
        });
        let refused = 2 * THROTTLED_MAX as u64;
        assert_eq!(admission.metrics(), AdmissionMetrics { connections: 0, accepted: 0, refused });
    }

    #[test]
    fn the_inter_broker_listener_has_only_its_own_limits() {
        let (admission, _) = admission(2, Bounds { connections: 1, ..Bounds::NONE }, usize::MAX);
        let (clients, few, brokers) = (
            admission.gate("A".into(), false),
            admission.gate("B".into(), false),
            admission.gate("C".into(), true),
        );
        let now = Instant::now();
        let one = few.ticket(A);
        assert_eq!(few.wait(now), Some(LOOK_AGAIN));
        assert_eq!(clients.wait(now), None);
        let two = clients.ticket(B);
        assert_eq!(clients.wait(now), Some(LOOK_AGAIN), "the limit of all listeners is reached");
        assert_eq!(brokers.wait(now), None);
        drop((one, two));
        assert!(clients.wait(now).is_none() && few.wait(now).is_none());
    }

    #[tokio::test(start_paused = true)]
    async fn connections_are_accepted_at_the_rate_after_a_burst() {
        let (admission, _) = admission(1000, Bounds { per_second: 10, ..Bounds::NONE }, usize::MAX);
        let gate = admission.gate("B".into(), false);
        let start = Instant::now();
        while gate.wait(start).is_none() {
            assert!(gate.ticket(A).is_some());
        }
        let burst = admission.metrics().accepted;
        assert!((10..=12).contains(&burst), "{burst} at once");
        let wait = gate.wait(start).expect("too fast");
        assert!(wait <= Duration::from_millis(150), "{wait:?}");
        assert_eq!(gate.wait(start + Duration::from_millis(200)), None);
        assert_eq!(admission.gate("A".into(), false).wait(start), None, "other listeners are not limited");
    }

    #[test]
    fn waiting_ends_when_a_connection_closes_or_the_limit_is_raised() {
        let (admission, most) = admission(1, Bounds::NONE, usize::MAX);
        let gate = admission.gate("A".into(), false);
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .build()
            .expect("a runtime");
        runtime.block_on(async {
            let full = std::cell::Cell::new(None);
            let room = || gate.room(|which| full.set(Some(which)));
            room().await;
            assert_eq!(full.get(), None);
            let ticket = gate.ticket(A).expect("room");
            let mut waiting = std::pin::pin!(room());
            let soon = Duration::from_millis(1);
            assert!(tokio::time::timeout(soon, &mut waiting).await.is_err(), "full");
            assert_eq!(full.get(), Some(Full::OfAll));
            drop(ticket);
            assert!(tokio::time::timeout(LOOK_AGAIN / 2, &mut waiting).await.is_ok(), "at once");
            let _full = gate.ticket(A).expect("room");
            most.store(2, Ordering::Relaxed);
            assert!(tokio::time::timeout(20 * LOOK_AGAIN, room()).await.is_ok());
        });
    }
}
