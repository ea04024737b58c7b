//! The addresses of brokers that a controller probes.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::image::{BrokerRegistration, ClusterImage, Endpoint};

/// Each broker with its addresses: that of the inter-broker listener, or all if the broker has no listener of this name.
/// An address that several brokers advertise, such as `localhost:9092` in containers, says nothing about any of them.
pub(super) fn of_brokers<'a>(
    cluster: &'a ClusterImage,
    inter_broker_listener: &'a str,
) -> impl Iterator<Item = (&'a Arc<BrokerRegistration>, Vec<Endpoint>)> {
    let mut advertised: BTreeMap<(&str, u16), usize> = BTreeMap::new();
    for endpoint in cluster.brokers().flat_map(|broker| broker.listeners.values()) {
        *advertised.entry((&endpoint.host, endpoint.port)).or_default() += 1;
    }
    cluster.brokers().map(move |broker| {
        let preferred = broker.listeners.get(inter_broker_listener);
        let endpoints = preferred.map_or_else(|| broker.listeners.values().collect(), |one| vec![one]);
        let is_own = |endpoint: &&Endpoint| advertised.get(&(&*endpoint.host, endpoint.port)) == Some(&1);
        (broker, endpoints.into_iter().filter(is_own).cloned().collect())
    })
}
