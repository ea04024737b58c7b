//! The settings of a client-metrics subscription. Kafka: `ClientMetricsConfigs.validate`.

use klamm_config::Properties;
use klamm_config::value::Value;
use klamm_java::pattern::is_java_pattern;

use crate::fault::{ClientMetricsFault, SettingsFault};
use crate::table;

/// Properties of clients that `match` can test.
const MATCHED: [&str; 6] = [
    "client_instance_id",
    "client_id",
    "client_software_name",
    "client_software_version",
    "client_source_address",
    "client_source_port",
];

/// Bounds of `interval.ms`.
const INTERVAL_MS: std::ops::RangeInclusive<i64> = 100..=3_600_000;

/// Checks all settings that the subscription `name` would have.
///
/// Faults of names, the interval and the subscription's own name are INVALID_REQUEST, the others INVALID_CONFIG.
pub fn check_client_metrics(name: &str, own: &Properties) -> Result<(), SettingsFault> {
    if name.is_empty() {
        return Err(ClientMetricsFault::NoName.into());
    }
    let table = table::client_metrics();
    if let Some(name) = own.keys().find(|name| !table.contains_key(name.as_str())) {
        return Err(ClientMetricsFault::Unknown { name: name.clone() }.into());
    }
    let mut patterns = Vec::new();
    let mut interval_ms = None;
    for (name, text) in own {
        match Value::parse(table[name.as_str()], text)? {
            Value::Number(ms) => interval_ms = Some(ms),
            Value::List(elements) if name == "match" => patterns = elements,
            _ => {}
        }
    }
    if let Some(ms) = interval_ms.filter(|ms| !INTERVAL_MS.contains(ms)) {
        return Err(ClientMetricsFault::Interval { ms }.into());
    }
    match patterns.into_iter().find(|pattern| !is_pattern(pattern)) {
        Some(pattern) => Err(ClientMetricsFault::Pattern { pattern }.into()),
        None => Ok(()),
    }
}

/// Whether `pattern` is one of [`MATCHED`], one equals sign and a regular expression.
fn is_pattern(pattern: &str) -> bool {
    match pattern.trim_end_matches('=').split_once('=') {
        Some((matched, expression)) => {
            !expression.contains('=')
                && MATCHED.contains(&matched.trim())
                && is_java_pattern(expression.trim())
        }
        None => false,
    }
}
