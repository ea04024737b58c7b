//! The broker's listener to which the console, or the REST API, connects for its users.

use klamm_config::tls::ClientAuth;
use klamm_settings::{
    ConsoleSettings, Endpoint, RegistrySettings, SecurityProtocol, Settings, SettingsFault,
};

/// The end of a remedy.
pub const OTHER_LISTENER: &str = "name another listener in klamm.console.sasl.listener";

/// A service that connects to the broker and the registry in the name of its users.
pub struct Deputy {
    /// Its name in sentences, after an article.
    pub noun: &'static str,
    /// The name and the protocol that select its `ssl.*` settings.
    pub listener: (&'static str, SecurityProtocol),
    pub uses_only_tls: bool,
    pub allows_anonymous: bool,
    /// The end of a remedy.
    pub other_listener: &'static str,
}

/// Why the settings of the console would prevent a start.
pub fn check_console(settings: &Settings) -> Option<String> {
    client_listener(settings).err()
}

/// The advertised address of the listener; `None` without a console.
pub fn client_listener(settings: &Settings) -> Result<Option<Endpoint>, String> {
    let deputy = Deputy {
        noun: "console",
        listener: (ConsoleSettings::LISTENER_NAME, ConsoleSettings::PROTOCOL),
        uses_only_tls: settings.console.uses_tls(),
        allows_anonymous: settings.console.allows_anonymous,
        other_listener: OTHER_LISTENER,
    };
    deputy.advertised(settings, settings.console.client_listener(&settings.listeners))
}

impl Deputy {
    /// The advertised address of the listener that the settings of the service have `chosen`, if the service may use it.
    pub fn advertised(
        &self,
        settings: &Settings,
        chosen: Result<Option<&Endpoint>, SettingsFault>,
    ) -> Result<Option<Endpoint>, String> {
        let chosen = chosen.map_err(|fault| format!("{fault}; {}", fault.advice().unwrap_or_default()))?;
        let Some(bound @ Endpoint { name, .. }) = chosen else { return Ok(None) };
        self.check_certificates(settings, bound)?;
        let Deputy { noun, other_listener, .. } = self;
        let advertised =
            settings.listeners.advertised.iter().find(|endpoint| endpoint.name == *name).cloned();
        advertised.map(Some).ok_or_else(|| {
            format!("the {noun} uses listener {name}, which is not in advertised.listeners; add it, or {other_listener}")
        })
    }

    /// The service presents the node's certificate. Its users must not get without one of their own what needs one.
    fn check_certificates(&self, settings: &Settings, broker: &Endpoint) -> Result<(), String> {
        let noun = self.noun;
        let are_required = |(name, protocol): &(&str, SecurityProtocol)| {
            let tls = settings.security.tls.of_listener(name, *protocol);
            protocol.uses_tls() && tls.is_ok_and(|tls| tls.options.client_auth == ClientAuth::Required)
        };
        let registry = (RegistrySettings::LISTENER_NAME, settings.registry.protocol(&settings.listeners));
        let used = [Some((&*broker.name, broker.protocol)), settings.registry.uses_tls().then_some(registry)];
        let names_users = |(name, protocol): &(&str, SecurityProtocol)| {
            let tls = settings.security.tls.of_listener(name, *protocol);
            protocol.uses_tls() && tls.is_ok_and(|tls| tls.options.client_auth != ClientAuth::None)
        };
        let has_node_rights = self.allows_anonymous && settings.security.authorization.is_enabled;
        if let Some((name, _)) = used.into_iter().flatten().find(names_users).filter(|_| has_node_rights) {
            return Err(format!(
                "a {noun} without logins would have the rights of the node's certificate on listener {name}; use SASL, or a \
                 listener with ssl.client.auth=none"
            ));
        }
        if self.uses_only_tls && are_required(&self.listener) {
            return Ok(());
        }
        let own = self.listener.0.to_lowercase();
        used.into_iter().flatten().find(are_required).map_or(Ok(()), |(name, _)| {
            Err(format!(
                "listener {name} requires certificates of its clients, but the {noun}, which uses it, does not; use https \
                 with listener.name.{own}.ssl.client.auth=required"
            ))
        })
    }
}
