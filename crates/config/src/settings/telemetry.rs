//! Settings of the receiver for metrics of clients (KIP-714).

use super::values::Values;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TelemetrySettings {
    pub receiver: TelemetryReceiver,
    /// `telemetry.max.bytes`: maximum size of a push, before and after decompression.
    pub push_bytes_max: i32,
    pub clients_max: usize,
    /// Maximum numbers of series of all clients, and of one.
    pub series_max: usize,
    pub client_series_max: usize,
    /// Maximum memory of all series.
    pub memory_max: usize,
}

/// When clients are told that the broker takes their metrics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TelemetryReceiver {
    Off,
    WithSubscriptions,
    /// Also without subscriptions, so that running clients notice the first one.
    Always,
}

impl TelemetrySettings {
    /// Without an HTTP listener, nothing could read the metrics.
    pub(super) fn from_values(values: &Values, has_http_listener: bool) -> TelemetrySettings {
        let count = |name: &str| values.int(name).unsigned_abs() as usize;
        TelemetrySettings {
            receiver: match values.text("klamm.telemetry.receiver") {
                Some("on") => TelemetryReceiver::Always,
                Some("auto") if has_http_listener => TelemetryReceiver::WithSubscriptions,
                _ => TelemetryReceiver::Off,
            },
            push_bytes_max: values.int("telemetry.max.bytes"),
            clients_max: count("klamm.telemetry.max.clients"),
            series_max: count("klamm.telemetry.max.series"),
            client_series_max: count("klamm.telemetry.max.series.per.client"),
            memory_max: count("klamm.telemetry.memory.max.bytes"),
        }
    }
}
