//! Settings of SASL for all listeners of a node, and for its logins to other nodes.

use std::fmt;

use klamm_config::sasl::{JAAS, ListenerSaslSettings, LoginSettings, definition_of};
use klamm_config::value::Value;
use klamm_config::{ConfigFault, Properties};

use crate::settings::values::Values;

const LISTENER_PREFIX: &str = "listener.name.";

#[derive(Clone, PartialEq)]
pub struct SaslSettings {
    /// `connection.failed.authentication.delay.ms`
    pub failure_delay_ms: i64,
    /// `sasl.mechanism.inter.broker.protocol`
    pub inter_broker_mechanism: String,
    /// `sasl.mechanism.controller.protocol`
    pub controller_mechanism: String,
    /// The texts of all settings of SASL, with and without the prefix of a listener.
    texts: Properties,
}

impl SaslSettings {
    pub(super) fn from_values(values: &Values) -> Result<SaslSettings, ConfigFault> {
        let text = |name| values.text(name).unwrap_or_default().to_owned();
        let texts = values.originals().iter().filter(|(name, _)| definition_of(name).is_some());
        let texts: Properties = texts.map(|(name, text)| (name.clone(), text.clone())).collect();
        check_all(&texts)?;
        Ok(SaslSettings {
            failure_delay_ms: values.long("connection.failed.authentication.delay.ms"),
            inter_broker_mechanism: text("sasl.mechanism.inter.broker.protocol"),
            controller_mechanism: text("sasl.mechanism.controller.protocol"),
            texts,
        })
    }

    /// How a listener authenticates its clients.
    ///
    /// # Errors
    /// A value is invalid.
    pub fn of_listener(&self, listener: &str) -> Result<ListenerSaslSettings, ConfigFault> {
        ListenerSaslSettings::read(&self.texts, listener)
    }

    /// How this node logs in to a listener of other nodes.
    ///
    /// # Errors
    /// A value is invalid.
    pub fn login(&self, listener: &str, mechanism: &str) -> Result<LoginSettings, ConfigFault> {
        LoginSettings::of_node(&self.texts, listener, mechanism)
    }

    /// Names of JAAS entries that a node ignores, as Kafka does, because they do not name a listener and a mechanism.
    pub fn ignored_jaas_names(&self) -> impl Iterator<Item = &str> {
        let is_ignored = |name: &&str| {
            let prefix = name.strip_suffix(JAAS);
            prefix
                .is_some_and(|prefix| prefix.matches('.').count() < LISTENER_PREFIX.matches('.').count() + 2)
        };
        self.texts.keys().map(String::as_str).filter(is_ignored)
    }
}

/// Parses all values, also those of listeners and mechanisms that are not in use.
fn check_all(texts: &Properties) -> Result<(), ConfigFault> {
    let rows = texts.iter().filter_map(|(name, text)| Some((definition_of(name)?, text)));
    rows.into_iter().try_for_each(|(row, text)| Value::parse(row, text).map(drop))
}

/// Omits the values, because some are passwords.
impl fmt::Debug for SaslSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SaslSettings").field("names", &self.texts.keys()).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Settings, SettingsFault};
    use klamm_config::sasl::Secret;
    use std::path::Path;

    fn sasl(pairs: &[(&str, &str)]) -> Result<SaslSettings, SettingsFault> {
        let pairs: Vec<_> = pairs.iter().map(|(name, text)| (name.to_string(), text.to_string())).collect();
        Settings::dev(Path::new("/data"), 9092, 9093, &pairs).map(|settings| settings.security.sasl)
    }

    #[test]
    fn the_most_specific_name_wins() {
        let sasl = sasl(&[
            ("sasl.enabled.mechanisms", "PLAIN"),
            ("listener.name.out.sasl.enabled.mechanisms", "PLAIN, SCRAM-SHA-256"),
            ("connections.max.reauth.ms", "1"),
            ("listener.name.out.connections.max.reauth.ms", "2"),
            ("listener.name.out.scram-sha-256.connections.max.reauth.ms", "3"),
        ]);
        let sasl = sasl.expect("valid settings");
        let times = |listener| -> Vec<i64> {
            let listener = sasl.of_listener(listener).expect("valid settings");
            listener.mechanisms.iter().map(|mechanism| mechanism.max_reauth_ms).collect()
        };
        assert_eq!((times("IN"), times("OUT")), (vec![1], vec![2, 3]));
    }

    #[test]
    fn a_node_reads_only_jaas_entries_that_name_listener_and_mechanism() {
        let sasl = sasl(&[
            ("sasl.jaas.config", "first-secret"),
            ("listener.name.in.sasl.jaas.config", "second-secret"),
            ("listener.name.out.plain.sasl.jaas.config", "third-secret"),
        ]);
        let sasl = sasl.expect("valid settings");
        let login = |listener| sasl.login(listener, "PLAIN").expect("valid settings");
        assert_eq!((login("IN").jaas, login("OUT").jaas), (None, Some(Secret::new("third-secret"))));
        let ignored = Vec::from_iter(sasl.ignored_jaas_names());
        assert_eq!(ignored, ["listener.name.in.sasl.jaas.config", "sasl.jaas.config"]);
        assert!(!format!("{sasl:?} {:?}", login("OUT")).contains("-secret"));
    }

    #[test]
    fn invalid_values_of_a_listener_are_refused() {
        let fault = sasl(&[("listener.name.in.plain.connections.max.reauth.ms", "soon")]);
        assert!(fault.is_err_and(|fault| fault.to_string().contains("connections.max.reauth.ms")));
    }
}
