//! Settings of metrics, health and the log of the node.

use std::time::Duration;

use klamm_audit::{LOG_SETTING, TopicPatterns};
use klamm_config::addresses::host_and_port;
use klamm_config::definition::Refusal;

use super::services::host_names;
use super::values::Values;
use crate::fault::SettingsFault;

const HTTP_LISTENER: &str = "klamm.http.listener";
const AUDIT_TOPICS: &str = "klamm.audit.topics";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObservingSettings {
    /// `klamm.http.listener`
    pub http: Option<HttpAddress>,
    /// The names that a proxy may send to that listener.
    pub host_names: Vec<String>,
    /// Time in which load balancers notice that the node is no longer ready.
    pub stop_delay: Duration,
    /// Whether log lines are JSON objects.
    pub log_is_json: bool,
    /// Maximum number of lines from one place in the code; `None` = no limit.
    pub log_lines_per_second: Option<u32>,
    /// The file of the audit log, `stdout`, or nothing.
    pub audit_log: String,
    pub audit_topics: TopicPatterns,
    /// Letters of the dialects in `/metrics`, if the request names none.
    pub metrics_dialects: Vec<String>,
    /// Maximum number of partitions, topics and group offsets with metrics of their own.
    pub metrics_partitions_max: usize,
    pub telemetry: TelemetrySettings,
}

/// Address of the HTTP listener.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpAddress {
    /// Never empty: `localhost` where none was given.
    pub host: String,
    /// 0 = any free port.
    pub port: u16,
}

impl ObservingSettings {
    pub const HOST_NAMES: &str = "klamm.http.host.names";

    pub(super) fn from_values(values: &Values) -> Result<ObservingSettings, SettingsFault> {
        let lines = u32::try_from(values.int("klamm.log.lines.per.second")).unwrap_or(0);
        let http = http_address(values.text(HTTP_LISTENER).unwrap_or_default())?;
        let audit_log = values.text(LOG_SETTING).unwrap_or_default().trim().to_owned();
        Ok(ObservingSettings {
            audit_topics: audit_topics(values.list(AUDIT_TOPICS), &audit_log)?,
            audit_log,
            telemetry: TelemetrySettings::from_values(values, http.is_some()),
            http,
            host_names: host_names::read(values, ObservingSettings::HOST_NAMES)?,
            stop_delay: Duration::from_millis(values.int("klamm.stop.delay.ms").unsigned_abs().into()),
            log_is_json: values.text("klamm.log.format") == Some("json"),
            log_lines_per_second: (lines > 0).then_some(lines),
            metrics_dialects: values.list("klamm.metrics.dialects").to_vec(),
            metrics_partitions_max: usize::try_from(values.int("klamm.metrics.max.partitions")).unwrap_or(0),
        })
    }
}

/// The receiver for metrics of clients (KIP-714).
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
    fn from_values(values: &Values, has_http_listener: bool) -> TelemetrySettings {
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

fn audit_topics(patterns: &[String], audit_log: &str) -> Result<TopicPatterns, SettingsFault> {
    let refusal = match TopicPatterns::parse(patterns) {
        Some(topics) if topics.patterns().is_empty() || !audit_log.is_empty() => return Ok(topics),
        Some(_) => {
            Refusal { reason: "there is no audit log", advice: "set klamm.audit.log to a file, or to stdout" }
        }
        None => Refusal {
            reason: "it has a character that no topic has",
            advice: "separate the names with commas, and use * for any text, as in payments,cards-*",
        },
    };
    Err(SettingsFault::Refused { name: AUDIT_TOPICS, refusal })
}

fn http_address(text: &str) -> Result<Option<HttpAddress>, SettingsFault> {
    let text = text.trim();
    if text.is_empty() {
        return Ok(None);
    }
    let refusal = Refusal {
        reason: "an address is host:port, or :port",
        advice: "write it as localhost:9404, for example",
    };
    let refused = || SettingsFault::Refused { name: HTTP_LISTENER, refusal };
    let (host, port) = host_and_port(text).filter(|_| !text.contains("://")).ok_or_else(refused)?;
    let port = port.parse().map_err(|_| refused())?;
    let host = if host.is_empty() { "localhost".to_owned() } else { host };
    Ok(Some(HttpAddress { host, port }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_without_a_host_is_loopback() {
        let address = |text| http_address(text).map(|found| found.map(|found| (found.host, found.port)));
        assert_eq!(address(""), Ok(None));
        assert_eq!(address(":9404"), Ok(Some(("localhost".to_owned(), 9404))));
        assert_eq!(address("0.0.0.0:0"), Ok(Some(("0.0.0.0".to_owned(), 0))));
        assert_eq!(address("[::1]:9404"), Ok(Some(("::1".to_owned(), 9404))));
        for text in ["9404", "localhost", "localhost:", "localhost:99999", "http://localhost:80"] {
            assert!(address(text).is_err(), "{text}");
        }
    }
}
