//! Counters of the requests and bytes on all connections to one address.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::address::Address;

/// Totals since the client has started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    pub connections: u64,
    pub failed_connections: u64,
    pub requests: u64,
    pub responses: u64,
    pub timeouts: u64,
    pub bytes_sent: u64,
    pub bytes_received: u64,
    /// Sum of the times from a request to its response.
    pub response_time: Duration,
    pub throttle_time: Duration,
}

impl Traffic {
    fn add(&mut self, other: &Traffic) {
        self.connections += other.connections;
        self.failed_connections += other.failed_connections;
        self.requests += other.requests;
        self.responses += other.responses;
        self.timeouts += other.timeouts;
        self.bytes_sent += other.bytes_sent;
        self.bytes_received += other.bytes_received;
        self.response_time += other.response_time;
        self.throttle_time += other.throttle_time;
    }
}

/// The traffic of one address.
#[derive(Default)]
pub(crate) struct Meter(Mutex<Traffic>);

impl Meter {
    #[inline]
    pub fn traffic(&self) -> MutexGuard<'_, Traffic> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    #[inline]
    pub fn sent(&self, bytes: usize) {
        let mut traffic = self.traffic();
        traffic.requests += 1;
        traffic.bytes_sent += bytes as u64;
    }

    #[inline]
    pub fn received(&self, bytes: usize) {
        let mut traffic = self.traffic();
        traffic.responses += 1;
        traffic.bytes_received += bytes as u64;
    }
}

/// The meters of a client.
#[derive(Default)]
pub(crate) struct Meters {
    by_address: BTreeMap<Address, Arc<Meter>>,
    /// The traffic of addresses that the cluster no longer has.
    retired: Traffic,
}

impl Meters {
    pub fn of(&mut self, address: &Address) -> Arc<Meter> {
        self.by_address.entry(address.clone()).or_default().clone()
    }

    /// Removes the meters of other addresses once no connection uses them. Their traffic stays in the total.
    pub fn retain(&mut self, is_kept: impl Fn(&Address) -> bool) {
        let is_retired =
            |address: &Address, meter: &mut Arc<Meter>| !is_kept(address) && Arc::strong_count(meter) == 1;
        for (_, meter) in self.by_address.extract_if(.., is_retired) {
            self.retired.add(&meter.traffic());
        }
    }

    /// The total, and the traffic of each address.
    pub fn read(&self) -> (Traffic, BTreeMap<Address, Traffic>) {
        let each = self.by_address.iter().map(|(address, meter)| (address.clone(), *meter.traffic()));
        let each: BTreeMap<_, _> = each.collect();
        let mut total = self.retired;
        each.values().for_each(|traffic| total.add(traffic));
        (total, each)
    }
}
