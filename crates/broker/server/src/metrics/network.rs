//! Requests, connections and the threads that serve them (Kafka: `RequestMetrics`, `RequestChannel`, `SocketServer`,
//! `KafkaRequestHandlerPool`, `LogFlushStats`).

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_base::{ErrorCode, Mono};
use klamm_wire::ApiKey;

use super::requests::{ApiMetrics, RequestMetrics, VERSIONS};
use super::text::Text;
use super::windows::Windows;
use crate::admission::{Admission, ListenerMetrics, Unauthenticated};
use crate::observing::counting::{Counts, Histogram};
use crate::scheduling::pool::PoolMetrics;

const QUANTILES: [(&str, f64); 6] =
    [("0.50", 0.5), ("0.75", 0.75), ("0.95", 0.95), ("0.98", 0.98), ("0.99", 0.99), ("0.999", 0.999)];

/// APIs that are shown even before the first request.
const ALWAYS: [ApiKey; 3] = [ApiKey::Produce, ApiKey::Fetch, ApiKey::Metadata];

/// A distribution of requests: its name, help, unit, and where it is.
type Distribution = (&'static str, &'static str, f64, Option<fn(&ApiMetrics) -> &Histogram>);

const MICROS_PER_MS: f64 = 1_000.0;

const DISTRIBUTIONS: [Distribution; 7] = [
    (
        "totaltimems",
        "Time from receiving a request to its response, in ms.",
        MICROS_PER_MS,
        Some(|api| &api.total),
    ),
    (
        "localtimems",
        "Time of a request until it was done or had to wait, in ms.",
        MICROS_PER_MS,
        Some(|api| &api.local),
    ),
    (
        "remotetimems",
        "Time that a request waited, for example for replicas or new records, in ms.",
        MICROS_PER_MS,
        Some(|api| &api.remote),
    ),
    ("requestqueuetimems", "There is no queue: always 0.", MICROS_PER_MS, None),
    ("responsequeuetimems", "There is no queue: always 0.", MICROS_PER_MS, None),
    (
        "throttletimems",
        "Time for which a quota paused the connection after a request, in ms.",
        MICROS_PER_MS,
        Some(|api| &api.throttle),
    ),
    ("requestbytes", "Size of a request in bytes.", 1.0, Some(|api| &api.bytes)),
];

/// A name that requests are counted under.
struct Named {
    name: &'static str,
    api: ApiKey,
    senders: Senders,
}

/// The senders whose requests are counted.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Senders {
    All,
    Clients,
    Nodes,
}

impl Named {
    /// The metrics of all network threads.
    fn metrics<'a>(&self, requests: &'a [Arc<RequestMetrics>]) -> Vec<&'a ApiMetrics> {
        let of_network_thread = |network_thread: &'a Arc<RequestMetrics>| {
            let clients = network_thread.of(self.api).filter(|_| self.senders != Senders::Nodes);
            let has_nodes = self.api == ApiKey::Fetch && self.senders != Senders::Clients;
            clients.into_iter().chain(network_thread.node_fetches().filter(|_| has_nodes))
        };
        requests.iter().flat_map(of_network_thread).collect()
    }

    /// Number of its histograms in [`Windows`].
    fn key(&self) -> i16 {
        match self.senders {
            Senders::All => self.api.key(),
            Senders::Clients => -1,
            Senders::Nodes => -2,
        }
    }
}

/// Fetch counts under three names.
fn names(requests: &[Arc<RequestMetrics>]) -> Vec<Named> {
    let is_shown = |api: &ApiKey| {
        ALWAYS.contains(api) || requests.iter().any(|network_thread| network_thread.of(*api).is_some())
    };
    let mut names = Vec::new();
    for api in ApiKey::ALL.iter().copied().filter(is_shown) {
        names.push(Named { name: api.name(), api, senders: Senders::All });
        if api == ApiKey::Fetch {
            names.push(Named { name: "FetchConsumer", api, senders: Senders::Clients });
            names.push(Named { name: "FetchFollower", api, senders: Senders::Nodes });
        }
    }
    names
}

pub fn write_requests(text: &mut Text, requests: &[Arc<RequestMetrics>], windows: &mut Windows, now: Mono) {
    let names = names(requests);
    let mut family = text.counter("kafka_network_requestmetrics_requests", "Requests answered.");
    for named in &names {
        let network_threads = named.metrics(requests);
        for version in 0..VERSIONS {
            let responses: u64 =
                network_threads.iter().map(|network_thread| network_thread.responses[version].get()).sum();
            if responses > 0 {
                family.add(&[("request", named.name), ("version", &version.to_string())], responses);
            }
        }
    }
    let mut family = text.counter(
        "kafka_network_requestmetrics_errors",
        "Responses by error; NONE counts responses without an error.",
    );
    for named in &names {
        let mut errors: BTreeMap<i16, u64> = BTreeMap::new();
        for (code, count) in named.metrics(requests).into_iter().flat_map(|api| api.errors.iter()) {
            *errors.entry(code).or_default() += count;
        }
        for (code, count) in errors {
            family.add(&[("error", ErrorCode::from_code(code).name()), ("request", named.name)], count);
        }
    }
    for (what, help, unit, of) in DISTRIBUTIONS {
        let mut counted = Vec::with_capacity(names.len());
        for named in &names {
            let mut counts = Counts::default();
            let mut responses = 0;
            for api in named.metrics(requests) {
                responses += api.responses.iter().map(|responses| responses.get()).sum::<u64>();
                if let Some(of) = of {
                    counts.add(of(api));
                }
            }
            let recent = windows.recent((what, named.key()), &counts, now);
            counted.push(Counted { of: named.name, count: responses, recent, all: counts });
        }
        write_distribution(
            text,
            &format!("kafka_network_requestmetrics_{what}"),
            help,
            unit,
            "request",
            &counted,
        );
    }
    let in_flight =
        requests.iter().fold(0, |sum: u64, network_thread| sum.wrapping_add(network_thread.in_flight.get()));
    text.number("klamm_requests_in_flight", "Requests in progress.", in_flight);
    let refused = requests.iter().map(|network_thread| network_thread.refused.get()).sum();
    text.total("klamm_requests_refused", "Requests that were refused by closing the connection.", refused);
    for name in ["requestqueuesize", "responsequeuesize"] {
        text.number(&format!("kafka_network_requestchannel_{name}"), "There is no queue: always 0.", 0);
    }
}

/// The values of one histogram.
struct Counted<'a> {
    /// Label of its samples.
    of: &'a str,
    count: u64,
    /// Counts of the last minutes.
    recent: Counts,
    /// Counts since the start.
    all: Counts,
}

/// Quantiles and count, as rules for Kafka's histograms write them.
fn write_distribution(
    text: &mut Text,
    name: &str,
    help: &str,
    unit: f64,
    label: &str,
    counted: &[Counted<'_>],
) {
    let mut family = text.gauge(name, help);
    for Counted { of, recent, .. } in counted {
        for (quantile, part) in QUANTILES {
            let labels = [("quantile", quantile), (label, of)];
            // What there is only one of has no label for it.
            let labels = if label.is_empty() { &labels[..1] } else { &labels };
            family.add(labels, recent.quantile(part) / unit);
        }
    }
    for Counted { of, all, .. } in counted {
        let labels = [(label, *of)];
        let labels = if label.is_empty() { &[] } else { &labels[..] };
        let attributes = [
            ("Min", all.min()),
            ("Max", all.max()),
            ("Mean", all.mean()),
            ("StdDev", all.standard_deviation()),
        ];
        text.attributes(name, labels, &attributes.map(|(attribute, value)| (attribute, value / unit)));
    }
    let name = format!("{name}_count");
    let mut family = text.counter(&name, "How many.");
    for Counted { of, count, .. } in counted {
        match label {
            "" => family.add(&[], count),
            label => family.add(&[(label, of)], count),
        }
    }
}

/// Syncs of the writers, each of which may serve many logs.
pub fn write_flushes(text: &mut Text, flushes: &[Histogram], windows: &mut Windows, now: Mono) {
    let mut counts = Counts::default();
    flushes.iter().for_each(|histogram| counts.add(histogram));
    let recent = windows.recent(("flushes", 0), &counts, now);
    let counted = [Counted { of: "", count: counts.total(), recent, all: counts }];
    let name = "kafka_log_logflushstats_logflushrateandtimems";
    write_distribution(text, name, "Time of a sync in ms.", MICROS_PER_MS, "", &counted);
}

pub fn write_listeners(text: &mut Text, admissions: &[Arc<Admission>]) {
    const NAME: &str = "kafka_server_socket_server_metrics";
    let listeners: Vec<_> = admissions.iter().flat_map(|admission| admission.listeners()).collect();
    let mut family = text.gauge("kafka_server_socket_server_metrics_connection_count", "Connections.");
    for listener in &listeners {
        family.add(&[("listener", &listener.name)], listener.connections);
    }
    let name = format!("{NAME}_expired_connections_killed_count");
    let mut family = text.gauge(&name, "Connections that were closed because their session had expired.");
    for listener in &listeners {
        family.add(
            &[("listener", &listener.name)],
            listener.unauthenticated[Unauthenticated::Expired as usize],
        );
    }
    type Of = fn(&ListenerMetrics) -> u64;
    let totals: [(&str, &str, Of); 5] = [
        ("connection_creation", "Opened connections.", |of| of.accepted),
        ("connection_close", "Closed connections.", |of| of.accepted - of.connections as u64),
        ("connection_refused", "Connections that were refused because of max.connections.per.ip.", |of| {
            of.refused
        }),
        ("failed_authentication", "Connections whose TLS handshake or SASL login has failed.", |of| {
            of.unauthenticated[Unauthenticated::Failed as usize]
        }),
        ("failed_reauthentication", "Connections whose repeated SASL login has failed.", |of| {
            of.unauthenticated[Unauthenticated::FailedAgain as usize]
        }),
    ];
    for (what, help, of) in totals {
        let name = format!("{NAME}_{what}");
        let mut family = text.counter(&name, help);
        for listener in &listeners {
            family.add(&[("listener", &listener.name)], of(listener));
        }
    }
}

/// The memory of requests is Kafka's pool (`queued.max.request.bytes`); that of responses it does not have.
pub fn write_pools(text: &mut Text, pools: PoolMetrics) {
    let available = pools.request_bytes_max.saturating_sub(pools.request_bytes);
    text.number(
        "kafka_network_socketserver_memorypoolused",
        "Memory of requests in bytes.",
        pools.request_bytes,
    );
    text.number(
        "kafka_network_socketserver_memorypoolavailable",
        "Free memory for requests in bytes.",
        available,
    );
    text.number("klamm_answer_bytes", "Memory of responses in bytes.", pools.response_bytes);
    text.number("klamm_answer_bytes_max", "Maximum memory of responses in bytes.", pools.response_bytes_max);
    text.number("klamm_connections_waiting", "Connections that wait for memory.", pools.waiting);
    text.total(
        "klamm_connections_closed_for_memory",
        "Connections that were closed because memory was exhausted.",
        pools.closed,
    );
}

/// The same threads are Kafka's network processors and its request handlers.
pub fn write_threads(text: &mut Text, idle: &[f64], pairs_max: usize) {
    if idle.is_empty() {
        return;
    }
    let help = "Fraction of time that a thread was idle.";
    let mut family = text.gauge("kafka_network_processor_idlepercent", help);
    for (number, idle) in idle.iter().enumerate() {
        family.add(&[("networkProcessor", &number.to_string())], idle);
    }
    // The average tells how much capacity is left, so pairs that have not started count as idle.
    let busy: f64 = idle.iter().map(|idle| 1.0 - idle).sum();
    let average = (1.0 - busy / pairs_max as f64).max(0.0);
    for name in [
        "kafka_network_socketserver_networkprocessoravgidlepercent",
        "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent",
    ] {
        text.number(name, help, average);
    }
}
