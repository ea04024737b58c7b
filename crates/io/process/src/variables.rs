//! Properties from the environment, as in Confluent's images.

use std::collections::BTreeMap;

use klamm_config::Properties;

/// Variables of Confluent's scripts and images, and of Kubernetes for a service of this name, that are no settings.
const NO_SETTINGS: [&str; 7] = ["OPTS", "HEAP_OPTS", "JMX_", "JVM_", "LOG4J_", "PORT", "SERVICE_"];

/// The properties that the variables with this prefix set: `_` stands for `.`, `__` for `_`, and `___` for `-`.
pub fn service_properties(variables: &BTreeMap<String, String>, prefix: &str) -> Properties {
    let property = |(name, value): (&String, &String)| {
        let name =
            name.strip_prefix(prefix).filter(|name| !NO_SETTINGS.iter().any(|it| name.starts_with(it)))?;
        Some((name.to_lowercase().replace('_', ".").replace("...", "-").replace("..", "_"), value.clone()))
    };
    variables.iter().filter_map(property).collect()
}
