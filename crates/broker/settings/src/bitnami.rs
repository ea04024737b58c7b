//! Translates the variables of Bitnami's image into those of Kafka's.

use std::collections::BTreeMap;

use klamm_config::Properties;

use crate::environment::EnvironmentFault;

const PREFIX: &str = "KAFKA_CFG_";
/// What Bitnami's image has in its configuration file.
const DEFAULTS: [(&str, &str); 6] = [
    ("log.dirs", "/bitnami/kafka/data"),
    ("offsets.topic.replication.factor", "1"),
    ("share.coordinator.state.topic.min.isr", "1"),
    ("share.coordinator.state.topic.replication.factor", "1"),
    ("transaction.state.log.min.isr", "1"),
    ("transaction.state.log.replication.factor", "1"),
];
const CLUSTER_IDS: [&str; 2] = ["KAFKA_CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID"];
/// Parts of names in which an underscore does not stand for a dot.
const SPELLINGS: [(&str, &str); 3] = [
    ("_SCRAM_SHA_", "_SCRAM___SHA___"),
    ("_NAME_SASL_PLAINTEXT_", "_NAME_SASL__PLAINTEXT_"),
    ("_NAME_SASL_SSL_", "_NAME_SASL__SSL_"),
];
const USERS: &str = "write the JAAS entries of the listeners, and create users with `klamm user create`";
const STORES: &str = "name the stores with KAFKA_CFG_SSL_KEYSTORE_LOCATION and the other ssl.* settings";
/// Variables that scripts of that image turn into files and users, with what to do instead.
const REFUSED: [(&str, &str); 15] = [
    ("KAFKA_CERTIFICATE_PASSWORD", STORES),
    ("KAFKA_CLIENT_LISTENER_NAME", USERS),
    ("KAFKA_CLIENT_PASSWORDS", USERS),
    ("KAFKA_CLIENT_USERS", USERS),
    ("KAFKA_CLUSTER_ID_FILE", "set CLUSTER_ID"),
    ("KAFKA_CONTROLLER_PASSWORD", USERS),
    ("KAFKA_CONTROLLER_USER", USERS),
    ("KAFKA_INITIAL_CONTROLLERS", "format the directories with `kafka-storage format --initial-controllers`"),
    ("KAFKA_INTER_BROKER_PASSWORD", USERS),
    ("KAFKA_INTER_BROKER_USER", USERS),
    ("KAFKA_KRAFT_CLUSTER_ID_FILE", "set CLUSTER_ID"),
    ("KAFKA_MOUNTED_CONF_DIR", "mount the file as /mnt/shared/config/server.properties"),
    ("KAFKA_TLS*_CLIENT_AUTH", "set KAFKA_CFG_SSL_CLIENT_AUTH"),
    ("KAFKA_TLS_TRUSTSTORE_FILE", STORES),
    ("KAFKA_TLS_TYPE", STORES),
];

/// Whether the variables are meant for Bitnami's image.
pub fn is_meant(variables: &BTreeMap<String, String>) -> bool {
    variables.keys().any(|name| name.starts_with(PREFIX))
}

/// The same variables with Kafka's names, if they are meant for Bitnami's image.
///
/// # Errors
/// A variable has no equivalent, or two names of one setting have different values.
pub fn translate(variables: &BTreeMap<String, String>) -> Result<BTreeMap<String, String>, EnvironmentFault> {
    if !is_meant(variables) {
        return Ok(variables.clone());
    }
    let mut translated = BTreeMap::new();
    for (variable, value) in variables {
        let is_named = |pattern: &str| {
            let matches = |name: &str| match pattern.split_once('*') {
                Some((start, end)) => name.starts_with(start) && name.ends_with(end),
                None => name == pattern,
            };
            matches(variable) || variable.strip_suffix("_FILE").is_some_and(matches)
        };
        if let Some((_, advice)) = REFUSED.into_iter().find(|(name, _)| is_named(name) && !value.is_empty()) {
            return Err(EnvironmentFault::Bitnami { variable: variable.clone(), advice });
        }
        let name = match variable.strip_prefix(PREFIX) {
            Some(rest) => SPELLINGS
                .iter()
                .fold(format!("KAFKA_{rest}"), |name, (theirs, ours)| name.replace(theirs, ours)),
            None if CLUSTER_IDS.contains(&variable.as_str()) && !value.is_empty() => "CLUSTER_ID".to_owned(),
            // Its KAFKA_LOG_DIR is for the text log, and does not mean `log.dir`.
            None if ["KAFKA_ENABLE_KRAFT", "KAFKA_LOG_DIR"].contains(&variable.as_str()) => continue,
            None => variable.clone(),
        };
        if translated.insert(name.clone(), value.clone()).is_some_and(|other| other != *value) {
            return Err(EnvironmentFault::Twice { variable: name });
        }
    }
    Ok(translated)
}

/// The defaults of Bitnami's image for the settings that `properties` lack.
pub fn defaults(properties: &Properties) -> impl Iterator<Item = (String, String)> {
    let is_set = |name: &str| {
        properties.contains_key(name) || (name == "log.dirs" && properties.contains_key("log.dir"))
    };
    // That image asks for certificates on listeners with TLS and without SASL.
    let protocols =
        ["listeners", "listener.security.protocol.map"].into_iter().filter_map(|name| properties.get(name));
    let has_ssl = protocols
        .flat_map(|list| list.split(','))
        .map(str::trim)
        .any(|it| it.starts_with("SSL:") || it.ends_with(":SSL"));
    DEFAULTS
        .into_iter()
        .chain(has_ssl.then_some(("ssl.client.auth", "required")))
        .filter(move |(name, _)| !is_set(name))
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn translated(variables: &[(&str, &str)]) -> Result<Vec<String>, String> {
        let mut all = BTreeMap::from([("KAFKA_CFG_NODE_ID".to_owned(), "0".to_owned())]);
        all.extend(variables.iter().map(|(name, value)| (name.to_string(), value.to_string())));
        Ok(translate(&all).map_err(|fault| fault.to_string())?.into_keys().collect())
    }

    #[test]
    fn variables_get_the_names_of_kafkas_image() {
        let names = translated(&[
            ("KAFKA_KRAFT_CLUSTER_ID", "a"),
            ("KAFKA_CFG_LISTENER_NAME_A_SCRAM_SHA_256_X", ""),
            ("KAFKA_NODE_ID", "0"),
            ("KAFKA_LOG_DIR", "/logs"),
        ]);
        assert_eq!(
            names.unwrap(),
            ["CLUSTER_ID", "KAFKA_LISTENER_NAME_A_SCRAM___SHA___256_X", "KAFKA_NODE_ID"]
        );
    }

    #[test]
    fn listeners_keep_their_names_and_ask_for_certificates() {
        let names = translated(&[("KAFKA_CFG_LISTENER_NAME_SASL_SSL_X", "")]).unwrap();
        assert_eq!(names[0], "KAFKA_LISTENER_NAME_SASL__SSL_X");
        assert!(translated(&[("KAFKA_TLS_SSL_CLIENT_AUTH", "none")]).is_err());
        for (map, is_required) in [("A:SASL_SSL, B:SSL", true), ("A:SASL_SSL", false)] {
            let properties = [("listener.security.protocol.map".to_owned(), map.to_owned())].into();
            assert_eq!(defaults(&properties).any(|(name, _)| name == "ssl.client.auth"), is_required);
        }
    }

    #[test]
    fn contradictions_and_variables_of_its_scripts_are_refused() {
        assert!(translated(&[("KAFKA_NODE_ID", "1")]).unwrap_err().contains("KAFKA_NODE_ID"));
        assert!(
            translated(&[("KAFKA_CLIENT_PASSWORDS_FILE", "/x")]).unwrap_err().contains("klamm user create")
        );
    }
}
