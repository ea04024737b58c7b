//! Broker properties that set the same value in different units, and properties of a single listener.
//! Kafka: `DynamicBrokerConfig.brokerConfigSynonyms`.

use klamm_config::definition::{Definition, Kind};

use crate::table;

/// Synonyms are listed in order of precedence.
const LOG_ROLL: &[&str] = &["log.roll.ms", "log.roll.hours"];
const LOG_ROLL_JITTER: &[&str] = &["log.roll.jitter.ms", "log.roll.jitter.hours"];
const LOG_RETENTION: &[&str] = &["log.retention.ms", "log.retention.minutes", "log.retention.hours"];
/// Synonyms of the first name only; the second one also has a meaning of its own.
const LOG_FLUSH: &[&str] = &["log.flush.interval.ms", "log.flush.scheduler.interval.ms"];

/// Properties that can follow the name of a SASL mechanism: `listener.name.<name>.<mechanism>.<property>`.
const OF_MECHANISMS: &[&str] = &[
    "sasl.jaas.config",
    "sasl.login.callback.handler.class",
    "sasl.login.class",
    "sasl.server.callback.handler.class",
    "connections.max.reauth.ms",
];

/// All names that set the value of `name`, strongest first; empty if it is the only one.
pub(crate) fn of_group(name: &str) -> &'static [&'static str] {
    let group = [LOG_ROLL, LOG_ROLL_JITTER, LOG_RETENTION].into_iter().find(|group| group.contains(&name));
    match group {
        Some(group) => group,
        None if name == LOG_FLUSH[0] => LOG_FLUSH,
        None => &[],
    }
}

/// The property of `listener.name.<name>.<property>`, which may begin with a SASL mechanism; None for other names.
pub(crate) fn of_listener(name: &str) -> Option<&str> {
    name.strip_prefix("listener.name.")?.split_once('.').map(|(_listener, property)| property)
}

/// `name` and its synonyms, strongest first.
pub(crate) fn with_synonyms(name: &str) -> Vec<&str> {
    let group = of_group(name);
    if !group.is_empty() {
        return group.to_vec();
    }
    match of_listener(name) {
        Some(property) => {
            let base = OF_MECHANISMS.iter().copied().find(|base| property.ends_with(base));
            vec![name, base.unwrap_or(property)]
        }
        None => vec![name],
    }
}

/// The row of a broker's property: its own, else that of the property that `name` sets for one listener.
pub(crate) fn row_of(name: &str) -> Option<&'static Definition> {
    let own = table::broker().get(name).or_else(|| table::broker_dynamic_only().get(name));
    let of_synonym = || with_synonyms(name).into_iter().find_map(|synonym| table::broker().get(synonym));
    own.or_else(of_synonym).copied()
}

/// Whether the value is hidden: secrets, and unknown properties, which may be secrets.
pub(crate) fn is_sensitive(row: Option<&Definition>) -> bool {
    row.is_none_or(|row| row.kind == Kind::Password)
}

/// Whether the value of the broker property with this name is secret.
pub fn is_secret(name: &str) -> bool {
    is_sensitive(row_of(name))
}
