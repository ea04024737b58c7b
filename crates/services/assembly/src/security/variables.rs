//! The variables with which Kafka's container image finds stores and their passwords in a directory of secrets.

use std::collections::BTreeMap;
use std::path::Path;

use klamm_config::Properties;
use klamm_settings::environment::{self, EnvironmentFault, SECRETS};

/// Each variable, and the setting that it provides: the path of its file, or for a password the contents.
const VARIABLES: [(&str, &str); 5] = [
    ("KAFKA_SSL_KEYSTORE_FILENAME", "ssl.keystore.location"),
    ("KAFKA_SSL_KEYSTORE_CREDENTIALS", "ssl.keystore.password"),
    ("KAFKA_SSL_KEY_CREDENTIALS", "ssl.key.password"),
    ("KAFKA_SSL_TRUSTSTORE_FILENAME", "ssl.truststore.location"),
    ("KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "ssl.truststore.password"),
];

/// The properties that `KAFKA_*` variables set. They override those of a mounted file.
///
/// # Errors
/// The variables contradict each other, or the file with a password cannot be read.
pub fn properties_of_variables(variables: &BTreeMap<String, String>) -> Result<Properties, EnvironmentFault> {
    with_secrets(variables, Path::new(SECRETS))
}

fn with_secrets(
    variables: &BTreeMap<String, String>,
    directory: &Path,
) -> Result<Properties, EnvironmentFault> {
    let mut properties = environment::properties_of_variables(variables)?;
    if !variables.get("KAFKA_ADVERTISED_LISTENERS").is_some_and(|listeners| listeners.contains("SSL://")) {
        return Ok(properties);
    }
    for (variable, setting) in VARIABLES {
        let Some(name) = variables.get(variable).filter(|name| !name.is_empty()) else { continue };
        let file = directory.join(name.trim_start_matches('/'));
        let value = match setting.ends_with("password") {
            true => std::fs::read_to_string(file)
                .map_err(|error| EnvironmentFault::Secret { variable, why: error.kind() })?,
            false => file.display().to_string(),
        };
        properties.remove(&environment::property_name(variable).unwrap_or_default());
        properties.insert(setting.to_owned(), value.trim_start_matches('\u{feff}').trim().to_owned());
    }
    Ok(properties)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stores_and_passwords_are_in_the_folder_if_tls_is_advertised() {
        let directory = tempfile::tempdir().expect("a folder");
        std::fs::write(directory.path().join("creds"), "abc def\r\n").expect("a file");
        let read = |advertised: &str, credentials: &str| {
            let pairs = [
                ("KAFKA_ADVERTISED_LISTENERS", advertised),
                ("KAFKA_SSL_KEYSTORE_FILENAME", "node.jks"),
                ("KAFKA_SSL_KEYSTORE_CREDENTIALS", credentials),
            ];
            with_secrets(
                &pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).into(),
                directory.path(),
            )
        };
        let properties = read("SASL_SSL://a:1", "creds").expect("readable");
        assert_eq!(Path::new(&properties["ssl.keystore.location"]), directory.path().join("node.jks"));
        assert_eq!(properties["ssl.keystore.password"], "abc def");
        assert!(!properties.contains_key("ssl.keystore.filename"));
        let message = read("SSL://a:1", "missing").expect_err("no file").to_string();
        assert!(message.contains("KAFKA_SSL_KEYSTORE_CREDENTIALS"), "{message}");
        assert!(read("PLAINTEXT://a:1", "missing").is_ok());
    }
}
