//! The metrics of one copied partition (Kafka: `MirrorSourceMetrics`).

use std::time::Duration;

use klamm_connect_api::{Gauge, Metrics, TopicPartition};

use crate::policy::Policy;
use crate::statistics::{Amount, Durations};

const PREFIX: &str = "kafka_connect_mirror_mirrorsourceconnector";

/// Its series change only when it publishes them.
pub struct Meter {
    pub records: Amount,
    pub bytes: Amount,
    pub age: Durations,
    pub latency: Durations,
    /// The offset in the source cluster before which all records are acknowledged.
    pub position: Option<i64>,
    /// The end of the original.
    pub end: Option<i64>,
    lag: Gauge,
}

impl Meter {
    /// As in Java, the label `topic` is the name of the copy.
    pub fn new(metrics: &Metrics, policy: &Policy, partition: &TopicPartition) -> Meter {
        let topic = policy.remote_topic(&partition.topic);
        let index = partition.partition.to_string();
        let labels: [(&str, &str); 4] = [
            ("source", &policy.source),
            ("target", &policy.target),
            ("topic", &topic),
            ("partition", &index),
        ];
        let lag = metrics.gauge("klamm_connect_mirror_lag_records", &labels);
        lag.set(f64::NAN);
        Meter {
            records: Amount::new(metrics, &format!("{PREFIX}_record"), &labels),
            bytes: Amount::new(metrics, &format!("{PREFIX}_byte"), &labels),
            age: Durations::new(metrics, &format!("{PREFIX}_record_age_ms"), &labels),
            latency: Durations::new(metrics, &format!("{PREFIX}_replication_latency_ms"), &labels),
            position: None,
            end: None,
            lag,
        }
    }

    /// The arguments are those of [`Amount::publish`].
    pub fn publish(&mut self, span: Duration, ends_window: bool) {
        self.records.publish(span, ends_window);
        self.bytes.publish(span, ends_window);
        self.age.publish(ends_window);
        self.latency.publish(ends_window);
        if let (Some(end), Some(position)) = (self.end, self.position) {
            self.lag.set(end.saturating_sub(position).max(0) as f64);
        }
    }
}
