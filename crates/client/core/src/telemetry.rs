//! Sends metrics to a cluster that asks for them (KIP-714; Kafka: `ClientTelemetryReporter`).
//!
//! ```text
//! GetTelemetrySubscriptions ─► wait for the interval ─► PushTelemetry ─► wait ─► ... ─► after an error, begin again
//! ```
//! Brokers offer these requests only with a plugin that receives the metrics. Without one, nothing is sent.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::{BufMut, Bytes};
use klamm_base::{ErrorCode, Uuid};
use klamm_wire::{
    ApiKey, GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse, PushTelemetryRequest,
};

use crate::runtime::backoff::Backoff;
use crate::runtime::clock::now_ms;
use crate::{ClientFault, Cluster, Connection};

/// Pause while the client has no connection, and minimum time between two requests.
const PAUSE: Duration = Duration::from_secs(1);

type Labels = Vec<(&'static str, String)>;

/// One value of a metric.
#[derive(Clone, Debug, PartialEq)]
pub struct Metric {
    /// The metric's name, for example `org.apache.kafka.producer.connection.creation.total`.
    pub name: String,
    pub labels: Labels,
    pub value: f64,
    /// A total that only grows.
    pub is_counter: bool,
}

/// Runs until the task is aborted, or the cluster turns out not to want metrics. Opens no connection of its own.
pub async fn run(cluster: Cluster, read: impl Fn() -> Vec<Metric>) {
    let mut pusher = Pusher { read, instance_id: Uuid::ZERO, started_ms: now_ms(), totals: BTreeMap::new() };
    loop {
        tokio::time::sleep(PAUSE).await;
        let Some(connection) = cluster.open_to_any() else { continue };
        if !connection.ranges().serves(ApiKey::GetTelemetrySubscriptions, 0) {
            return;
        }
        let Err(fault) = pusher.follow_subscription(&connection).await else { continue };
        tracing::debug!(%fault, "metrics were not sent");
        if matches!(
            fault.error_code(),
            Some(ErrorCode::InvalidRequest | ErrorCode::InvalidRecord | ErrorCode::UnsupportedVersion)
        ) {
            return;
        }
    }
}

struct Pusher<R> {
    read: R,
    /// The client's instance id; zero until a broker has assigned one.
    instance_id: Uuid,
    /// The time from which counters count.
    started_ms: i64,
    /// Counters at the last push, for a subscription of differences.
    totals: BTreeMap<(String, Labels), f64>,
}

impl<R: Fn() -> Vec<Metric>> Pusher<R> {
    /// Returns after one interval if no metrics are wanted, and otherwise with the first fault.
    async fn follow_subscription(&mut self, connection: &Connection) -> Result<(), ClientFault> {
        let wanted = connection
            .call(&GetTelemetrySubscriptionsRequest { client_instance_id: self.instance_id })
            .await?;
        let interval = Duration::from_millis(wanted.push_interval_ms.max(0).unsigned_abs().into()).max(PAUSE);
        ClientFault::check(wanted.error_code, None)?;
        if self.instance_id == Uuid::ZERO {
            self.instance_id = wanted.client_instance_id;
        }
        // The first pause varies, so that clients which have started together do not push together.
        tokio::time::sleep(Backoff::new(interval, interval * 2).pause(0)).await;
        while !wanted.requested_metrics.is_empty() {
            let request = PushTelemetryRequest {
                client_instance_id: self.instance_id,
                subscription_id: wanted.subscription_id,
                terminating: false,
                compression_type: 0,
                metrics: self.collect(&wanted),
            };
            let pushed = ClientFault::check(connection.call(&request).await?.error_code, None);
            if pushed.as_ref().err().and_then(ClientFault::error_code)
                != Some(ErrorCode::UnknownSubscriptionId)
            {
                tokio::time::sleep(interval).await;
            }
            pushed?;
        }
        Ok(())
    }

    /// OpenTelemetry's message `MetricsData`.
    fn collect(&mut self, wanted: &GetTelemetrySubscriptionsResponse) -> Bytes {
        let is_wanted = |metric: &Metric| {
            wanted.requested_metrics.iter().any(|prefix| prefix == "*" || metric.name.starts_with(prefix))
        };
        let now_ms = now_ms();
        let mut scope = Vec::new();
        for mut metric in (self.read)().into_iter().filter(is_wanted) {
            if metric.is_counter && wanted.delta_temporality {
                let before = self.totals.insert((metric.name.clone(), metric.labels.clone()), metric.value);
                // A counter of a partition begins again with its next assignment.
                metric.value -= before.filter(|before| *before <= metric.value).unwrap_or(0.0);
            }
            scope.extend(nested(2, &encode(&metric, wanted.delta_temporality, [self.started_ms, now_ms])));
        }
        if wanted.delta_temporality {
            self.started_ms = now_ms;
        }
        nested(1, &nested(2, &scope)).into()
    }
}

/// OpenTelemetry's message `Metric`, with one point from the first of the times to the second. The numbers are those of the
/// fields in its `metrics.proto`; a Protocol Buffers library would be much larger than these two functions.
fn encode(metric: &Metric, is_delta: bool, times_ms: [i64; 2]) -> Vec<u8> {
    const FIXED_64: u8 = 1;
    let mut point = Vec::new();
    let [start, time] = times_ms.map(|ms| ms.unsigned_abs() * 1_000_000);
    for (field, bits) in [(2, start), (3, time), (4, metric.value.to_bits())] {
        point.put_u8(field << 3 | FIXED_64);
        point.put_u64_le(bits);
    }
    for (key, value) in &metric.labels {
        point.extend(nested(
            7,
            &[nested(1, key.as_bytes()), nested(2, &nested(1, value.as_bytes()))].concat(),
        ));
    }
    let temporality = [2 << 3, if is_delta { 1 } else { 2 }];
    let is_monotonic = [3 << 3, 1];
    let data = match metric.is_counter {
        true => nested(7, &[&nested(1, &point)[..], &temporality, &is_monotonic].concat()),
        false => nested(5, &nested(1, &point)),
    };
    [nested(1, metric.name.as_bytes()), data].concat()
}

/// A field with a length: a string or a message.
fn nested(field: u8, bytes: &[u8]) -> Vec<u8> {
    const WITH_LENGTH: u8 = 2;
    let mut out = vec![field << 3 | WITH_LENGTH];
    let mut length = bytes.len();
    while length >= 0x80 {
        out.push(length as u8 | 0x80);
        length >>= 7;
    }
    out.push(length as u8);
    out.extend_from_slice(bytes);
    out
}
