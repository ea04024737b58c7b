//! Subscriptions are the configs of resources of the type `client-metrics`. A client gets the metrics of all that match
//! it, and the shortest of their intervals.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use klamm_base::Uuid;
use klamm_config::Properties;
use klamm_coordinator::re2::{Alphabet, Pattern};
use klamm_java::java_set;
use klamm_metadata::MetadataImage;
use klamm_metadata::image::ConfigResourceType;
use klamm_node_host::events::{EventLog, RequestEvent};
use klamm_records::crc::crc32c;

/// The default of `interval.ms`, and the longest interval that a client gets.
const INTERVAL_MS: i32 = 300_000;
/// The prefix that selects all metrics.
const ALL: &str = "*";

/// What is known about a client besides its metrics.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClientIdentity {
    pub instance_id: Uuid,
    pub client_id: String,
    pub software_name: String,
    pub software_version: String,
    pub address: String,
    pub port: u16,
    pub principal: String,
}

impl ClientIdentity {
    /// The value that an entry of `match` tests.
    fn property(&self, name: &str) -> Option<String> {
        Some(match name {
            "client_instance_id" => self.instance_id.to_string(),
            "client_id" => self.client_id.clone(),
            "client_software_name" => self.software_name.clone(),
            "client_software_version" => self.software_version.clone(),
            "client_source_address" => self.address.clone(),
            "client_source_port" => self.port.to_string(),
            _ => return None,
        })
    }
}

/// What one client should push.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Selection {
    /// Changes with the other fields, and is the same on all brokers.
    pub subscription_id: i32,
    /// Prefixes of names, or `*`.
    pub metrics: Vec<String>,
    pub interval_ms: i32,
}

impl Selection {
    pub fn wants(&self, metric: &str) -> bool {
        self.metrics.iter().any(|prefix| prefix == ALL || metric.starts_with(prefix))
    }
}

struct Subscription {
    /// The configs that the other fields were read from.
    source: Arc<Properties>,
    metrics: Vec<String>,
    interval_ms: i32,
    /// Expressions by property. One that cannot be compiled matches nothing.
    patterns: BTreeMap<String, Option<Pattern>>,
}

impl Subscription {
    fn new(source: &Arc<Properties>) -> Subscription {
        let list = |name: &str| {
            let elements = source.get(name).into_iter().flat_map(|text| text.split(','));
            elements.map(str::trim).filter(|element| !element.is_empty())
        };
        let pattern = |entry: &str| {
            let (property, expression) = entry.trim_end_matches('=').split_once('=').unwrap_or((entry, ""));
            (property.trim().to_owned(), Pattern::new(expression.trim(), Alphabet::Unicode))
        };
        Subscription {
            source: source.clone(),
            metrics: list("metrics").map(str::to_owned).collect(),
            interval_ms: source
                .get("interval.ms")
                .and_then(|text| text.trim().parse().ok())
                .unwrap_or(INTERVAL_MS),
            patterns: list("match").map(pattern).collect(),
        }
    }

    fn matches(&self, client: &ClientIdentity) -> bool {
        self.patterns.iter().all(|(property, pattern)| {
            pattern
                .as_ref()
                .zip(client.property(property))
                .is_some_and(|(pattern, value)| pattern.matches(&value))
        })
    }
}

/// All subscriptions by name.
#[derive(Default)]
pub struct Subscriptions(BTreeMap<String, Arc<Subscription>>);

impl Subscriptions {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The subscriptions of an image. Only those that have changed are compiled again.
    pub fn followed_by(&self, image: &MetadataImage, events: &EventLog) -> Subscriptions {
        let mut next = BTreeMap::new();
        for (resource, configs) in image.configs.iter() {
            if resource.resource_type != ConfigResourceType::ClientMetrics {
                continue;
            }
            let known = self.0.get(&resource.name).filter(|known| known.source == *configs);
            let subscription = known.cloned().unwrap_or_else(|| Arc::new(Subscription::new(configs)));
            if known.is_none() && subscription.patterns.values().any(Option::is_none) {
                events.add(RequestEvent::SubscriptionNotUsable { name: resource.name.clone() });
            }
            next.insert(resource.name.clone(), subscription);
        }
        Subscriptions(next)
    }

    pub fn select(&self, client: &ClientIdentity) -> Selection {
        let mut metrics = BTreeSet::new();
        let mut interval_ms = INTERVAL_MS;
        for subscription in self.0.values().filter(|it| it.matches(client)) {
            metrics.extend(subscription.metrics.iter().map(String::as_str));
            interval_ms = interval_ms.min(subscription.interval_ms);
        }
        let metrics = if metrics.contains(&ALL) { vec![ALL] } else { Vec::from_iter(metrics) };
        // Kafka's formula, so that a client can push to any broker of a mixed cluster.
        let (most, least) = client.instance_id.halves();
        let of_client = ((most ^ least) >> 32) as u32 ^ (most ^ least) as u32;
        let subscription_id = crc32c(format!("{}{interval_ms}", java_set(&metrics)).as_bytes()) ^ of_client;
        let metrics = metrics.into_iter().map(str::to_owned).collect();
        Selection { subscription_id: subscription_id.cast_signed(), metrics, interval_ms }
    }
}
