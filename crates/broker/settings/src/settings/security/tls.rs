//! Settings of TLS for all listeners of a node.

#[cfg(test)]
mod tests;

use std::fmt;

use klamm_config::Properties;
use klamm_config::fault::SecurityFault;
use klamm_config::tls::{ClientAuth, Source, TlsOptions};

use crate::fault::SettingsFault;
use crate::settings::listeners::{ListenerSettings, SecurityProtocol};
use crate::settings::values::Values;

const TRUST_STORES: [&str; 2] = ["ssl.truststore.location", "ssl.truststore.certificates"];

/// The `ssl.*` properties of a node. They are interpreted only for listeners that use TLS, as by Kafka.
#[derive(Clone, PartialEq)]
pub struct TlsSettings {
    /// The TLS properties, with and without the prefix of a listener.
    properties: Properties,
}

/// The TLS settings of one listener. The node also uses them to connect to this listener of other nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListenerTls {
    pub options: TlsOptions,
    /// `ssl.client.auth` is set for all listeners, which does not apply to one with SASL.
    pub ignores_client_auth: bool,
    /// `ssl.principal.mapping.rules`
    pub principal_rules: String,
    /// `ssl.allow.dn.changes`
    pub allows_dn_changes: bool,
    /// `ssl.allow.san.changes`
    pub allows_san_changes: bool,
}

impl TlsSettings {
    pub(super) fn from_values(values: &Values) -> Result<TlsSettings, SettingsFault> {
        Ok(TlsSettings::select(values.originals()))
    }

    fn select(all: &Properties) -> TlsSettings {
        // The name of a listener may contain dots.
        let is_of_tls = |name: &str| {
            name.starts_with("ssl.") || name.starts_with("listener.name.") && name.contains(".ssl.")
        };
        let properties = all.iter().filter(|(name, _)| is_of_tls(name));
        TlsSettings { properties: properties.map(|(name, text)| (name.clone(), text.clone())).collect() }
    }

    /// The settings of the listener `name`: its own, else those of all listeners.
    ///
    /// # Errors
    /// A value is invalid, or the settings of a store contradict each other.
    pub fn of_listener(&self, name: &str, protocol: SecurityProtocol) -> Result<ListenerTls, SecurityFault> {
        let prefix = format!("listener.name.{}.", name.to_lowercase());
        let source = Source { properties: &self.properties, prefix: &prefix };
        let read = || {
            let mut options = TlsOptions::read(source)?;
            check_providers(source)?;
            // KIP-684: clients of a SASL listener need certificates only if the listener itself says so.
            let is_inherited = protocol.uses_sasl() && source.own("ssl.client.auth").is_none();
            let ignores_client_auth = is_inherited && options.client_auth != ClientAuth::None;
            if is_inherited {
                options.client_auth = ClientAuth::None;
            }
            // Otherwise a template with an unset variable would admit the customers of every public CA.
            let is_named = TRUST_STORES.iter().any(|name| source.text(name).is_some());
            if is_named && options.trust_store.is_none() && options.client_auth != ClientAuth::None {
                return Err(SecurityFault::new(
                    "ssl.client.auth needs a trust store, but its setting is empty",
                )
                .with_advice("set ssl.truststore.location or ssl.truststore.certificates"));
            }
            Ok(ListenerTls {
                options,
                ignores_client_auth,
                principal_rules: source.text("ssl.principal.mapping.rules").unwrap_or("DEFAULT").to_owned(),
                allows_dn_changes: source.boolean("ssl.allow.dn.changes")?,
                allows_san_changes: source.boolean("ssl.allow.san.changes")?,
            })
        };
        read().map_err(|fault: SecurityFault| fault.of_listener(name))
    }

    /// The value of `ssl.client.auth` with the prefix of a listener.
    pub(in crate::settings) fn own_client_auth(&self, name: &str) -> Option<&str> {
        self.properties
            .get(&format!("listener.name.{}.ssl.client.auth", name.to_lowercase()))
            .map(|text| text.trim())
    }

    /// Why TLS cannot work on the listeners that the node binds or connects to. Files are not read.
    pub(in crate::settings) fn faults(&self, listeners: &ListenerSettings) -> Vec<SettingsFault> {
        let bound = listeners.bound().filter(|endpoint| endpoint.protocol.uses_tls());
        let mut checks: Vec<_> = bound.map(|bound| self.check_bound(&bound.name, bound.protocol)).collect();
        let name = listeners.to_controllers();
        let protocol = listeners.protocol_of(name).filter(|protocol| protocol.uses_tls());
        if let Some(protocol) = protocol.filter(|_| listeners.controller.is_empty()) {
            checks.push(self.of_listener(name, protocol).map(drop));
        }
        checks.into_iter().filter_map(Result::err).map(SettingsFault::from).collect()
    }

    pub(in crate::settings) fn check_bound(
        &self,
        name: &str,
        protocol: SecurityProtocol,
    ) -> Result<(), SecurityFault> {
        match self.of_listener(name, protocol)?.options.key_store {
            Some(_) => Ok(()),
            None => Err(SecurityFault::new("TLS needs a key and a certificate").of_listener(name).with_advice(
                "set ssl.keystore.location and ssl.keystore.password, or ssl.keystore.type=PEM with ssl.keystore.key \
                 and ssl.keystore.certificate.chain",
            )),
        }
    }
}

/// Refuses parts of Java that may check certificates by other rules.
fn check_providers(source: Source<'_>) -> Result<(), SecurityFault> {
    for (name, usual) in [
        ("ssl.provider", &["SunJSSE"][..]),
        ("ssl.trustmanager.algorithm", &["PKIX", "SunPKIX", "X509", "X.509", "SunX509"]),
    ] {
        if source.filled(name).is_some_and(|text| !usual.iter().any(|it| it.eq_ignore_ascii_case(text))) {
            return Err(SecurityFault::new(format!("{name} is refused: Java plug-ins cannot be loaded"))
                .with_advice("remove the line"));
        }
    }
    Ok(())
}

/// Shows only the names, because some values are secrets.
impl fmt::Debug for TlsSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.properties.keys()).finish()
    }
}
