//! Statistics as named values, for monitoring systems.

use std::fmt::Write;

use klamm_client_core::TopicPartition;

use crate::statistics::{Statistics, Traffic};

type Labels = Vec<(&'static str, String)>;

/// One value of [`Statistics`].
///
/// ```
/// # fn example(statistics: klamm_client::Statistics) -> klamm_client::Result<()> {
/// for metric in statistics.metrics() {
///     println!("{} {:?} {}", metric.name, metric.labels, metric.value);
/// }
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Metric {
    /// The name in the style of KIP-714, for example `producer.connection.creation.total`. Times are in milliseconds.
    pub name: String,
    /// `address` and `node_id` of a broker, or `topic` and `partition`; none for the whole client.
    pub labels: Vec<(&'static str, String)>,
    /// The current value.
    pub value: f64,
    /// Whether the value only grows. The names of these end in `.total`.
    pub is_counter: bool,
}

impl Statistics {
    /// All values, sorted by name. A cluster that subscribes to client metrics gets them with the prefix `org.apache.kafka.`,
    /// unless `enable.metrics.push` is `false`.
    ///
    /// ```
    /// # fn example(statistics: klamm_client::Statistics) -> klamm_client::Result<()> {
    /// let counters = statistics.metrics().into_iter().filter(|metric| metric.is_counter);
    /// # Ok(()) }
    /// ```
    pub fn metrics(&self) -> Vec<Metric> {
        let mut all = Vec::new();
        let mut add = |group: &str, labels: Labels, values: &[(&str, Option<f64>)]| {
            all.extend(values.iter().filter_map(|(name, value)| {
                let is_counter = name.ends_with(".total");
                let name = format!("{}.{group}{name}", self.role);
                Some(Metric { name, labels: labels.clone(), value: (*value)?, is_counter })
            }));
        };
        add("", Vec::new(), &of_traffic(&self.traffic));
        add(
            "",
            Vec::new(),
            &[("buffer.used.bytes", (self.role == "producer").then_some(self.buffered_bytes as f64))],
        );
        for broker in &self.brokers {
            let id = broker.id.map(|id| ("node_id", id.to_string()));
            add(
                "node.",
                id.into_iter().chain([("address", broker.address.clone())]).collect(),
                &of_traffic(&broker.traffic),
            );
        }
        for it in &self.produced {
            let values = [
                ("record.send.total", it.records),
                ("batch.send.total", it.batches),
                ("byte.total", it.bytes),
                ("record.error.total", it.failed_records),
                ("batch.retry.total", it.retries),
                ("records.pending", it.pending_records),
            ];
            add("partition.", labels(&it.partition), &values.map(|(name, value)| (name, Some(value as f64))));
        }
        for it in &self.consumed {
            let values = [
                ("records.consumed.total", Some(it.records as f64)),
                ("bytes.consumed.total", Some(it.bytes as f64)),
                ("position", it.position.map(|offset| offset as f64)),
                ("records.lag", it.lag.map(|lag| lag as f64)),
                ("paused", Some(f64::from(u8::from(it.is_paused)))),
            ];
            add("partition.", labels(&it.partition), &values);
        }
        all.sort_by(|one, other| one.name.cmp(&other.name));
        all
    }

    /// The metrics in the text format of Prometheus, with the label `client_id` and names such as
    /// `kafka_producer_connection_creation_total`.
    pub fn to_prometheus(&self) -> String {
        let mut text = String::new();
        for family in self.metrics().chunk_by(|one, next| one.name == next.name) {
            let name = format!("kafka_{}", family[0].name.replace('.', "_"));
            // Writing to a string cannot fail.
            let _ =
                writeln!(text, "# TYPE {name} {}", if family[0].is_counter { "counter" } else { "gauge" });
            for Metric { labels, value, .. } in family {
                let labels = labels.iter().map(|(key, value)| format!(",{key}=\"{}\"", escaped(value)));
                let client_id = escaped(&self.client_id);
                let labels = labels.collect::<String>();
                let _ = writeln!(text, "{name}{{client_id=\"{client_id}\"{labels}}} {value}");
            }
        }
        text
    }
}

fn of_traffic(traffic: &Traffic) -> [(&'static str, Option<f64>); 9] {
    let values = [
        ("connection.creation.total", traffic.connections as f64),
        ("connection.failure.total", traffic.failed_connections as f64),
        ("request.total", traffic.requests as f64),
        ("response.total", traffic.responses as f64),
        ("request.timeout.total", traffic.timeouts as f64),
        ("outgoing.byte.total", traffic.bytes_sent as f64),
        ("incoming.byte.total", traffic.bytes_received as f64),
        ("request.latency.total", traffic.response_time.as_secs_f64() * 1000.0),
        ("throttle.time.total", traffic.throttle_time.as_secs_f64() * 1000.0),
    ];
    values.map(|(name, value)| (name, Some(value)))
}

fn labels(partition: &TopicPartition) -> Labels {
    vec![("topic", partition.topic.to_string()), ("partition", partition.partition.to_string())]
}

fn escaped(label: &str) -> String {
    label.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}
