//! The metrics of one copied partition (Kafka: `MirrorSourceMetrics`).

use std::time::Duration;

use klamm_connect_api::{Gauge, Metrics, TopicPartition};

use crate::policy::Policy;
use crate::statistics::{Amount, Durations};

const PREFIX: &str = "kafka_connect_mirror_mirrorsourceconnector";

/// The task updates the fields. The series change only with [`Meter::publish`].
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

    /// `span` is the time since the beginning of the previous window.
    pub fn publish(&self, span: Duration) {
        self.records.publish(span);
        self.bytes.publish(span);
        self.age.publish();
        self.latency.publish();
        if let (Some(end), Some(position)) = (self.end, self.position) {
            self.lag.set(end.saturating_sub(position).max(0) as f64);
        }
    }

    pub fn end_window(&mut self) {
        self.records.end_window();
        self.bytes.end_window();
        self.age.end_window();
        self.latency.end_window();
    }
}
