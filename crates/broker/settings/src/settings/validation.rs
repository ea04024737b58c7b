//! The registry that the broker asks when it validates schema ids. The names of the settings are Confluent's.

use klamm_config::Properties;

use crate::table;

const URL: &str = "schema.registry.url";

/// Settings of the registry's client besides those of TLS.
const OF_CLIENT: [&str; 7] = [
    "url",
    "basic.auth.credentials.source",
    "basic.auth.user.info",
    "bearer.auth.credentials.source",
    "bearer.auth.identity.pool.id",
    "bearer.auth.logical.cluster",
    "bearer.auth.token",
];

/// See `Settings::validation_registry`.
pub(super) fn registry(file: &Properties) -> Option<Properties> {
    let renamed = file.iter().filter_map(|(name, value)| Some((of_client(name)?, value.clone())));
    let properties: Properties = renamed.collect();
    properties.get(URL).is_some_and(|url| !url.trim().is_empty()).then_some(properties)
}

/// The client's name for a broker's property. These properties are not in the table, so descriptions hide their values, as
/// Kafka's do.
pub(super) fn of_client(name: &str) -> Option<String> {
    let name = name.strip_prefix("confluent.").filter(|name| *name != "url")?;
    let name = name.strip_prefix("schema.registry.").unwrap_or(name);
    let is_of_tls = name.starts_with("ssl.") && table::broker().contains_key(name);
    (is_of_tls || OF_CLIENT.contains(&name)).then(|| format!("schema.registry.{name}"))
}

#[cfg(test)]
mod tests {
    use crate::Settings;
    use std::path::Path;

    fn pairs<T: FromIterator<(String, String)>>(pairs: &[(&str, &str)]) -> T {
        pairs.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect()
    }

    fn settings(file: &[(&str, &str)]) -> Settings {
        Settings::dev(Path::new("/data"), 9092, 9093, &pairs::<Vec<_>>(file)).expect("valid settings")
    }

    #[test]
    fn the_settings_of_the_registry_get_the_names_of_clients() {
        let settings = settings(&[
            ("confluent.schema.registry.url", "https://registry"),
            ("confluent.basic.auth.user.info", "a:b"),
            ("confluent.ssl.truststore.location", "/ca"),
            ("confluent.ssl.trust.location", "/ca"),
        ]);
        let expected = pairs(&[
            ("schema.registry.url", "https://registry"),
            ("schema.registry.basic.auth.user.info", "a:b"),
            ("schema.registry.ssl.truststore.location", "/ca"),
        ]);
        assert_eq!(settings.validation_registry(), Some(expected));
        assert_eq!(settings.unknown, ["confluent.ssl.trust.location"]);
        assert_eq!(settings.without_effect, [""; 0]);
        let described = settings.describe_broker();
        assert!(
            described
                .iter()
                .filter(|entry| entry.name.starts_with("confluent."))
                .all(|entry| entry.sensitive)
        );
    }

    #[test]
    fn a_topic_is_described_with_the_settings_only_if_it_sets_them() {
        let settings = settings(&[]);
        let described = |own: &[(&str, &str)]| {
            let entries = settings.describe_topic_with_synonyms(&pairs(own));
            entries.iter().filter(|entry| entry.name.starts_with("confluent.")).count()
        };
        assert_eq!((described(&[]), described(&[("confluent.key.schema.validation", "true")])), (0, 1));
        assert_eq!(settings.topic_defaults.schema_validation, None);
        assert_eq!(settings.validation_registry(), None);
    }
}
