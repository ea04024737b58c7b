//! Whether tools that print the metadata show the secrets in it.
//!
//! Kafka's tools always do, and their output ends up in tickets and chats. The choice is a variable instead of an option, so
//! that usage texts stay Kafka's and one script works with the tools of both.

use bytes::Bytes;
use klamm_metadata::MetadataRecord;
use klamm_metadata::image::ConfigResourceType;
use klamm_settings::is_secret;

/// Set to `true`, it lets the tools print what Kafka's print.
const VARIABLE: &str = "KLAMM_SHOW_SECRETS";
/// Stands for the value of a sensitive setting, as in the log of Kafka's controller.
const REDACTED: &str = "(redacted)";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Secrets {
    Hidden,
    Shown,
}

impl Secrets {
    /// The choice in the environment of the process.
    pub fn chosen() -> Secrets {
        let is_shown = std::env::var(VARIABLE).is_ok_and(|value| value.trim().eq_ignore_ascii_case("true"));
        if is_shown { Secrets::Shown } else { Secrets::Hidden }
    }

    /// Removes what may not be printed: the values of a broker's sensitive settings, and the salt and keys of a SCRAM user.
    pub fn redact(self, record: &mut MetadataRecord) {
        match record {
            _ if self == Secrets::Shown => {}
            MetadataRecord::Config(config) => {
                let is_of_broker = config.resource_type == ConfigResourceType::Broker.id();
                if let Some(value) = config.value.as_mut().filter(|_| is_of_broker && is_secret(&config.name))
                {
                    REDACTED.clone_into(value);
                }
            }
            MetadataRecord::UserScramCredential(user) => {
                user.salt = Bytes::new();
                user.stored_key = Bytes::new();
                user.server_key = Bytes::new();
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use klamm_metadata::records::{ConfigRecord, UserScramCredentialRecord};

    fn redacted(secrets: Secrets, record: impl Into<MetadataRecord>) -> MetadataRecord {
        let mut record = record.into();
        secrets.redact(&mut record);
        record
    }

    fn config(resource_type: i8, name: &str, value: Option<&str>) -> ConfigRecord {
        ConfigRecord {
            resource_type,
            name: name.to_owned(),
            value: value.map(str::to_owned),
            ..Default::default()
        }
    }

    #[test]
    fn passwords_and_unknown_settings_of_brokers_are_hidden() {
        for name in
            ["listener.name.a.ssl.key.password", "listener.name.a.plain.sasl.jaas.config", "vault.token"]
        {
            let record = config(4, name, Some("secret"));
            assert_eq!(redacted(Secrets::Hidden, record.clone()), config(4, name, Some(REDACTED)).into());
            assert_eq!(redacted(Secrets::Shown, record.clone()), record.into());
        }
    }

    #[test]
    fn other_settings_and_deletions_are_shown() {
        let others = [
            config(4, "log.retention.ms", Some("1")),
            config(4, "leader.replication.throttled.rate", Some("1")),
            config(2, "retention.ms", Some("1")),
            config(4, "ssl.key.password", None),
        ];
        for record in others {
            assert_eq!(redacted(Secrets::Hidden, record.clone()), record.into());
        }
    }

    #[test]
    fn a_user_keeps_name_mechanism_and_iterations() {
        let public = UserScramCredentialRecord {
            name: "alice".to_owned(),
            mechanism: 2,
            iterations: 4096,
            ..Default::default()
        };
        let key = || Bytes::from_static(b"key");
        let whole =
            UserScramCredentialRecord { salt: key(), stored_key: key(), server_key: key(), ..public.clone() };
        assert_eq!(redacted(Secrets::Hidden, whole), public.into());
    }
}
