//! The broker's listener to which the console connects for its users.

use klamm_config::tls::ClientAuth;
use klamm_settings::{ConsoleSettings, Endpoint, RegistrySettings, SecurityProtocol, Settings};

/// The end of a remedy.
pub const OTHER_LISTENER: &str = "name another listener in klamm.console.sasl.listener";

/// Why the settings of the console would prevent a start.
pub fn check_console(settings: &Settings) -> Option<String> {
    client_listener(settings).err()
}

/// The advertised address of the listener; `None` without a console.
pub fn client_listener(settings: &Settings) -> Result<Option<Endpoint>, String> {
    let found = settings.console.client_listener(&settings.listeners);
    let found = found.map_err(|fault| format!("{fault}; {}", fault.advice().unwrap_or_default()))?;
    let Some(bound @ Endpoint { name, .. }) = found else { return Ok(None) };
    check_certificates(settings, bound)?;
    let advertised = settings.listeners.advertised.iter().find(|endpoint| endpoint.name == *name).cloned();
    advertised.map(Some).ok_or_else(|| {
        format!("the console uses listener {name}, which is not in advertised.listeners; add it, or {OTHER_LISTENER}")
    })
}

/// The console presents the node's certificate. Its users must not get without one of their own what needs one.
fn check_certificates(settings: &Settings, broker: &Endpoint) -> Result<(), String> {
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
    let has_node_rights = settings.console.allows_anonymous && settings.security.authorization.is_enabled;
    if let Some((name, _)) = used.into_iter().flatten().find(names_users).filter(|_| has_node_rights) {
        return Err(format!(
            "a console without logins would have the rights of the node's certificate on listener {name}; use SASL, or a \
             listener with ssl.client.auth=none"
        ));
    }
    if settings.console.uses_tls()
        && are_required(&(ConsoleSettings::LISTENER_NAME, ConsoleSettings::PROTOCOL))
    {
        return Ok(());
    }
    used.into_iter().flatten().find(are_required).map_or(Ok(()), |(name, _)| {
        Err(format!(
            "listener {name} requires certificates of its clients, but the console, which uses it, does not; use https \
             with listener.name.klamm_console.ssl.client.auth=required"
        ))
    })
}
