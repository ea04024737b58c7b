//! Connections by purpose and address (Kafka: `ClusterConnectionStates`, KIP-144).
//!
//! | State | Event | Next |
//! |---|---|---|
//! | closed | a caller needs the connection | connecting; other callers wait for the same attempt |
//! | connecting | the node has sent its API versions | open |
//! | connecting | failure | closed; the next attempt waits for a pause, which doubles with each failure |
//! | open | either side closes | closed |

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use tokio::time::Instant;

use super::{ClusterOptions, SILENT_AFTER};
use crate::connection::traffic::Meters;
use crate::connection::{Connector, Route};
use crate::runtime::backoff::{Backoff, doubled};
use crate::{Address, ClientFault, Connection, Security};

/// Time after which [`ClusterOptions::on_unreachable`] learns that a broker has not answered yet at the address that it
/// advertises.
const SLOW_AFTER: Duration = Duration::from_secs(5);

/// What a connection to a node is used for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Purpose {
    /// Requests that every node answers. On their own connection, metadata does not wait for a long poll.
    Any,
    Data,
    /// Groups and transactions. A pending JoinGroup must not delay a Fetch.
    Coordination,
}

#[derive(Default)]
pub struct Links {
    pub security: Security,
    connector: Option<Arc<dyn Connector>>,
    meters: Arc<Mutex<Meters>>,
    links: Mutex<BTreeMap<(Purpose, Address), Arc<Link>>>,
    /// Addresses at which a connection was opened.
    reached: Mutex<BTreeSet<Address>>,
    failures: AtomicU64,
}

#[derive(Default)]
struct Link {
    /// Locked by the caller that connects.
    turn: tokio::sync::Mutex<()>,
    state: Mutex<LinkState>,
}

#[derive(Default)]
struct LinkState {
    connection: Option<Connection>,
    /// Number of attempts that have ended, and the fault of the last one.
    attempts: u64,
    fault: Option<ClientFault>,
    backoff: Failures,
}

impl LinkState {
    fn attempted(&mut self, opened: &Result<Connection, ClientFault>, options: &ClusterOptions) {
        self.attempts += 1;
        self.connection = opened.as_ref().ok().cloned();
        self.fault = opened.as_ref().err().cloned();
        let backoff = Backoff::new(options.reconnect_backoff, options.reconnect_backoff_max);
        match opened {
            Ok(_) => self.backoff.succeeded(Instant::now(), backoff.first),
            Err(_) => self.backoff.failed(Instant::now(), backoff),
        }
    }
}

impl Link {
    fn state(&self) -> MutexGuard<'_, LinkState> {
        self.state.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    fn open(&self) -> Option<Connection> {
        self.state().connection.clone().filter(Connection::is_open)
    }
}

/// An open connection for a request that every node answers.
pub struct LeastLoaded {
    pub connection: Connection,
    /// The response will not wait behind those of other requests.
    pub is_free: bool,
}

impl Links {
    pub fn new(security: Security, connector: Option<Arc<dyn Connector>>) -> Links {
        Links { security, connector, ..Links::default() }
    }

    /// Makes and counts connections in the same way, and shares none of them.
    pub fn separate(&self) -> Links {
        Links { meters: self.meters.clone(), ..Links::new(self.security.clone(), self.connector.clone()) }
    }

    pub fn meters(&self) -> MutexGuard<'_, Meters> {
        self.meters.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    fn links(&self) -> MutexGuard<'_, BTreeMap<(Purpose, Address), Arc<Link>>> {
        self.links.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    fn reached(&self) -> MutexGuard<'_, BTreeSet<Address>> {
        self.reached.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    /// The open connection, if there is one.
    pub fn open(&self, purpose: Purpose, address: &Address) -> Option<Connection> {
        self.links().get(&(purpose, address.clone()))?.open()
    }

    /// True when a connection has failed or ended and there is no new one yet.
    pub fn is_lost(&self, purpose: Purpose, address: &Address) -> bool {
        let link = self.links().get(&(purpose, address.clone())).cloned();
        link.is_some_and(|link| link.state().attempts > 0 && link.open().is_none())
    }

    /// The end of the pause after the last failure, if it is not over yet.
    pub fn not_before(&self, purpose: Purpose, address: &Address, now: Instant) -> Option<Instant> {
        let link = self.links().get(&(purpose, address.clone())).cloned()?;
        let not_before = link.state().backoff.not_before;
        not_before.filter(|not_before| *not_before > now && link.open().is_none())
    }

    /// The open connection, or a new one after the pause that follows a failure. For [`Purpose::Coordination`] the last
    /// fault is returned during that pause, since the coordinator may have moved. `advertiser`: the node that has advertised
    /// the address; faults name it until the first connection is open.
    ///
    /// # Errors
    /// The fault of [`Connection::open_with`].
    pub async fn connect(
        &self,
        purpose: Purpose,
        address: &Address,
        advertiser: Option<i32>,
        options: &ClusterOptions,
    ) -> Result<Connection, ClientFault> {
        let link = self.links().entry((purpose, address.clone())).or_default().clone();
        if let Some(open) = link.open() {
            return Ok(open);
        }
        let attempts = link.state().attempts;
        let _turn = link.turn.lock().await;
        if let Some(open) = link.open() {
            return Ok(open);
        }
        let not_before = {
            let state = link.state();
            let now = Instant::now();
            let not_before = state.backoff.not_before.filter(|not_before| *not_before > now);
            let has_waited = state.attempts != attempts;
            if let Some(fault) = &state.fault
                && (has_waited || (purpose == Purpose::Coordination && not_before.is_some()))
            {
                return Err(fault.clone());
            }
            not_before
        };
        if let Some(not_before) = not_before {
            tokio::time::sleep_until(not_before).await;
        }
        let mut connection = options.connection.clone();
        connection.setup_timeout = link.state().backoff.setup_timeout(options);
        let advertiser = advertiser.filter(|_| !self.reached().contains(address));
        let meter = self.meters().of(address);
        let route = Route { security: &self.security, connector: self.connector.as_deref(), meter: &meter };
        let opening = Connection::open_on(address.clone(), connection, route);
        let opened = match advertiser {
            Some(node_id) => open_advertised(address, node_id, opening, options).await,
            None => opening.await,
        };
        link.state().attempted(&opened, options);
        match &opened {
            Ok(_) => {
                meter.traffic().connections += 1;
                self.reached().insert(address.clone());
            }
            Err(fault) => {
                tracing::warn!(%address, %fault, "cannot connect");
                meter.traffic().failed_connections += 1;
                self.failures.fetch_add(1, Ordering::Relaxed);
                options.on_unreachable.call(address, fault);
            }
        }
        opened
    }

    /// The open connections except those to coordinators.
    fn all_open(&self) -> Vec<(Purpose, Connection)> {
        let links = self.links();
        let links = links.iter().filter(|((purpose, _), _)| *purpose != Purpose::Coordination);
        links.filter_map(|((purpose, _), link)| Some((*purpose, link.open()?))).collect()
    }

    /// The best open connection for a request that every node answers: not throttled, to a node that responds, with few
    /// requests in flight (Kafka: `NetworkClient.leastLoadedNode`).
    pub fn least_loaded(&self, now: Instant) -> Option<LeastLoaded> {
        let open = self.all_open();
        let silent = silent(&open, now);
        let is_silent = |connection: &Connection| silent.contains(connection.address());
        let ready = open.iter().filter(|(_, connection)| connection.throttled_until().is_none());
        let load = |(purpose, connection): &&(Purpose, Connection)| {
            (is_silent(connection), connection.in_flight(), *purpose)
        };
        let (purpose, best) = ready.min_by_key(load)?;
        let is_free = !is_silent(best) && (*purpose == Purpose::Any || best.in_flight() == 0);
        Some(LeastLoaded { connection: best.clone(), is_free })
    }

    /// Sort key of an address for a new connection to any node: nodes with an open connection first, then the others,
    /// then those to which connecting has failed, then silent nodes.
    pub fn rank(&self, address: &Address, now: Instant) -> impl Ord + use<> {
        let open = self.all_open();
        let is_open = open.iter().any(|(_, connection)| connection.address() == address);
        (silent(&open, now).contains(address), self.not_before(Purpose::Any, address, now), !is_open)
    }

    /// The open connection whose node has reported the newest features.
    pub fn newest_features(&self) -> Option<Connection> {
        let links = self.links();
        let open = links.values().filter_map(|link| link.open());
        open.max_by_key(|connection| connection.ranges().finalized_features_epoch)
    }

    pub fn last_fault(&self) -> Option<ClientFault> {
        let is_cut_off = self.all_open().is_empty();
        self.links().values().filter(|_| is_cut_off).find_map(|link| link.state().fault.clone())
    }

    pub fn failures(&self) -> u64 {
        self.failures.load(Ordering::Relaxed)
    }

    /// Drops the connections to all other addresses.
    pub fn retain(&self, is_kept: impl Fn(&Address) -> bool) {
        self.links().retain(|(_, address), _| is_kept(address));
        self.reached().retain(&is_kept);
        self.meters().retain(is_kept);
    }
}

/// Opens the first connection to an address that a node has advertised. [`ClusterOptions::on_unreachable`] is called after
/// [`SLOW_AFTER`], too: a host that does not exist in this network may not answer at all.
async fn open_advertised(
    address: &Address,
    node_id: i32,
    opening: impl Future<Output = Result<Connection, ClientFault>>,
    options: &ClusterOptions,
) -> Result<Connection, ClientFault> {
    tokio::pin!(opening);
    let opened = match tokio::time::timeout(SLOW_AFTER, &mut opening).await {
        Ok(opened) => opened,
        Err(_) => {
            let slow = ClientFault::Unreachable {
                address: address.clone(),
                source: Arc::new(std::io::ErrorKind::TimedOut.into()),
            };
            options.on_unreachable.call(address, &slow.advertised(node_id));
            opening.await
        }
    };
    opened.map_err(|fault| fault.advertised(node_id))
}

/// Nodes with a request that has been pending for longer than [`SILENT_AFTER`].
fn silent(open: &[(Purpose, Connection)], now: Instant) -> BTreeSet<&Address> {
    let is_silent = |connection: &&Connection| {
        connection.waiting_since().is_some_and(|since| now.duration_since(since) > SILENT_AFTER)
    };
    open.iter().map(|(_, connection)| connection).filter(is_silent).map(Connection::address).collect()
}

/// Pauses between attempts to connect.
#[derive(Default)]
struct Failures {
    failures: u32,
    not_before: Option<Instant>,
}

impl Failures {
    /// The pause applies after a success, too: the node may close the connection at once.
    fn succeeded(&mut self, now: Instant, pause: Duration) {
        *self = Failures { failures: 0, not_before: Some(now + pause) };
    }

    fn failed(&mut self, now: Instant, backoff: Backoff) {
        self.not_before = Some(now + backoff.pause(self.failures));
        self.failures += 1;
    }

    fn setup_timeout(&self, options: &ClusterOptions) -> Duration {
        doubled(options.connection.setup_timeout, self.failures, options.setup_timeout_max)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_and_setup_timeouts_double_until_a_success() {
        let ms = Duration::from_millis;
        let options = ClusterOptions::new(Vec::new());
        let (mut backoff, now) = (Failures::default(), Instant::now());
        let mut seen = Vec::new();
        for _ in 0..4 {
            let timeout = backoff.setup_timeout(&options);
            backoff.failed(now, Backoff { first: ms(50), max: ms(150), jitter: || 1.0 });
            seen.push((backoff.not_before.map(|at| (at - now).as_millis()), timeout.as_secs()));
        }
        assert_eq!(seen, [(Some(50), 10), (Some(100), 20), (Some(150), 30), (Some(150), 30)]);
        backoff.succeeded(now, ms(50));
        assert_eq!(backoff.setup_timeout(&options), Duration::from_secs(10));
    }
}
