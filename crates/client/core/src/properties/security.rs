//! Makes a [`Security`] from `security.protocol`, `ssl.*` and `sasl.*`.

use std::sync::Arc;

use klamm_config::Properties;

use super::fault::PropertiesFault;
use super::providers;
use super::values::Values;
use crate::security::sasl::Sasl;
use crate::security::{Security, tls};

impl Security {
    /// Removes `security.protocol`, `ssl.*` and `sasl.*` from the properties, and reads the files that they name. The
    /// remaining properties are for the functions of [`properties`](super). As in Kafka, settings that the protocol does not use
    /// are ignored.
    ///
    /// Without `sasl.jaas.config`, the login is the entry `KafkaClient` of the file that `-Djava.security.auth.login.config`
    /// names in `KAFKA_OPTS`.
    ///
    /// # Errors
    /// [`PropertiesFault`]; the properties are unchanged then.
    pub fn take(given: &mut Properties) -> Result<Security, PropertiesFault> {
        let is_security =
            |name: &str| name == "security.protocol" || name.starts_with("ssl.") || name.starts_with("sasl.");
        let (protocol, resolved) = resolve(given, is_security)?;
        let tls = protocol.ends_with("SSL").then(|| tls::connector(&resolved)).transpose()?;
        let sasl = protocol.starts_with("SASL").then(|| Sasl::from_properties(&resolved)).transpose()?;
        given.retain(|name, _| !is_security(name));
        Ok(Security { tls, sasl: sasl.map(Arc::new) })
    }
}

/// `security.protocol` in upper case, and the selected properties with their variables replaced.
fn resolve(
    properties: &Properties,
    is_selected: impl Fn(&str) -> bool,
) -> Result<(String, Properties), PropertiesFault> {
    let mut selected = properties.clone();
    selected.retain(|name, _| is_selected(name) || name.starts_with("config.providers"));
    let resolved = providers::resolve(&selected, &|name| std::env::var(name).ok(), &mut Vec::new())?;
    let protocol = Values::read(&[], &resolved)?.text("security.protocol").map(str::to_ascii_uppercase);
    Ok((protocol.unwrap_or_default(), resolved))
}
