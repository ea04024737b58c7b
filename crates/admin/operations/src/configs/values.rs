//! Durations and sizes in settings: readable forms, and values with units.

use std::collections::BTreeMap;

use klamm_config::definition::Kind;

use super::resource::ConfigKind;
use super::setting::{ConfigUnit, ConfigValue};
use crate::{Fault, Result, units};

const TIMES: [(i64, &str); 4] =
    [(86_400_000, "day"), (3_600_000, "hour"), (60_000, "minute"), (1000, "second")];
const SIZES: [(i64, &str); 4] = [(1 << 40, "TiB"), (1 << 30, "GiB"), (1 << 20, "MiB"), (1 << 10, "KiB")];
/// The settings in which -1 turns the limit off. Those of brokers begin with `log.`.
const UNLIMITED_IF_NEGATIVE: [&str; 4] =
    ["retention.ms", "retention.bytes", "local.retention.ms", "local.retention.bytes"];

/// Kafka's definitions have no units, but its names do.
pub fn unit(kind: ConfigKind, key: &str) -> Option<ConfigUnit> {
    kind.definition(key).filter(|row| matches!(row.kind, Kind::Int | Kind::Long))?;
    if key.ends_with(".throttled.rate") || key.ends_with(".bytes.per.second") {
        Some(ConfigUnit::BytesPerSecond)
    } else if key.ends_with(".ms") {
        Some(ConfigUnit::Milliseconds)
    } else {
        (key.ends_with(".bytes") || key.ends_with(".buffer.size")).then_some(ConfigUnit::Bytes)
    }
}

pub fn value(kind: ConfigKind, key: &str, text: String) -> ConfigValue {
    let readable = match (text.parse::<i64>().ok(), unit(kind, key)) {
        (Some(number), _) if is_unlimited(key, number) => Some("no limit".to_owned()),
        (Some(number @ ..0), _) => other_setting(key, number).map(|other| format!("as {other}")),
        (Some(number), Some(unit)) => in_larger_unit(number, unit),
        _ => None,
    };
    ConfigValue { text, readable }
}

fn is_unlimited(key: &str, number: i64) -> bool {
    number == i64::MAX
        || number == -1 && UNLIMITED_IF_NEGATIVE.contains(&key.strip_prefix("log.").unwrap_or(key))
}

/// The setting whose value a negative number of tiered storage stands for.
fn other_setting(key: &str, number: i64) -> Option<String> {
    let (name, other) = match number {
        -2 => ("local.retention.", "retention."),
        -1 => ("remote.copy.lag.", "local.retention."),
        _ => return None,
    };
    key.contains(name).then(|| key.replace(name, other))
}

fn in_larger_unit(number: i64, unit: ConfigUnit) -> Option<String> {
    let larger = if unit == ConfigUnit::Milliseconds { TIMES } else { SIZES };
    let (factor, name) = larger.into_iter().find(|(factor, _)| number >= *factor)?;
    let count = (number as f64 / factor as f64 * 10.0).round() / 10.0;
    let about = if (count * factor as f64).round() as i64 == number { "" } else { "about " };
    let ending = match unit {
        ConfigUnit::Milliseconds if count > 1.0 => "s",
        ConfigUnit::BytesPerSecond => "/s",
        _ => "",
    };
    Some(format!("{about}{count} {name}{ending}"))
}

/// The values as Kafka takes them.
///
/// # Errors
/// A duration or size is malformed.
pub fn parse_values(kind: ConfigKind, values: &BTreeMap<String, String>) -> Result<BTreeMap<String, String>> {
    values.iter().map(|(key, text)| Ok((key.trim().to_owned(), parse(kind, key.trim(), text)?))).collect()
}

fn parse(kind: ConfigKind, key: &str, text: &str) -> Result<String> {
    let parsed = match unit(kind, key) {
        _ if kind == ConfigKind::Logger => Ok(text.trim().to_uppercase()),
        None => Ok(text.to_owned()),
        Some(_) if text.trim().parse::<i64>().is_ok() => Ok(text.trim().to_owned()),
        Some(ConfigUnit::Milliseconds) => {
            units::duration(text).map(|duration| duration.as_millis().to_string())
        }
        Some(_) => units::size(text.trim().trim_end_matches("/s")).map(|size| size.to_string()),
    };
    parsed.map_err(|expected| Fault::invalid(format!("invalid value '{text}' for {key}: {expected}")))
}

/// Suggests a known name for a refused one.
pub fn with_suggestion<'a>(
    fault: Fault,
    kind: ConfigKind,
    mut keys: impl Iterator<Item = &'a String>,
) -> Fault {
    let unknown = keys.find(|key| kind.definition(key).is_none() && fault.message.contains(key.as_str()));
    match unknown.and_then(|key| kind.nearest(key)) {
        Some(meant) => fault.with_remedy(format!("Did you mean {meant}?")),
        None => fault,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_and_sizes_are_readable() {
        for (key, text, expected) in [
            ("retention.ms", "604800000", Some("7 days")),
            ("retention.ms", "3600000", Some("1 hour")),
            ("retention.ms", "90000", Some("1.5 minutes")),
            ("retention.ms", "-1", Some("no limit")),
            ("flush.messages", "9223372036854775807", Some("no limit")),
            ("local.retention.ms", "-2", Some("as retention.ms")),
            ("local.retention.ms", "-1", Some("no limit")),
            ("local.retention.bytes", "1024", Some("1 KiB")),
            ("remote.copy.lag.ms", "60000", Some("1 minute")),
            ("remote.copy.lag.bytes", "-1", Some("as local.retention.bytes")),
            ("segment.jitter.ms", "999", None),
            ("segment.bytes", "1073741824", Some("1 GiB")),
            ("max.message.bytes", "1048588", Some("about 1 MiB")),
            ("min.insync.replicas", "2048", None),
        ] {
            assert_eq!(value(ConfigKind::Topic, key, text.to_owned()).readable.as_deref(), expected, "{key}");
        }
    }

    #[test]
    fn values_may_have_units() {
        let topic = |key, text| parse(ConfigKind::Topic, key, text);
        assert_eq!(topic("retention.ms", "7 days").unwrap(), "604800000");
        assert_eq!(topic("retention.ms", " -1 ").unwrap(), "-1");
        assert_eq!(topic("segment.bytes", "1.5GiB").unwrap(), "1610612736");
        assert_eq!(topic("compression.type", "1d").unwrap(), "1d");
        assert!(topic("retention.ms", "1GiB").is_err() && topic("retention.bytes", "").is_err());
        let rate = parse(ConfigKind::Broker, "leader.replication.throttled.rate", "1 MiB/s");
        assert_eq!(rate.unwrap(), "1048576");
        assert_eq!(parse(ConfigKind::Logger, "root", "debug").unwrap(), "DEBUG");
    }
}
