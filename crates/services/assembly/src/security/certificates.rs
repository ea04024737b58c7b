//! The stores of one listener with TLS. The node presents them to the listener's clients, and to the same listener of other
//! nodes. Kafka: `SslFactory`.
//!
//! New stores take effect for new connections; established ones continue. Errors are whole lines.

use std::sync::Arc;

use klamm_base::lock::Mutex;
use klamm_config::tls::TlsOptions;
use klamm_http::client::credentials;
use klamm_server::clock::Clock;
use klamm_server::connection::handshake::TlsListener;
use klamm_settings::security::tls::ListenerTls;
use klamm_settings::{ConsoleSettings, RegistrySettings, RestSettings, SecurityProtocol, Settings};
use klamm_transport::tls::{Credentials, PrincipalRules, check_handshake, check_replacement};
use klamm_transport::{TlsAcceptor, TlsConnector, TlsSetupFault};

use super::files::Files;

pub struct Certificates {
    usage: Usage,
    /// Accepts TLS connections; `None` unless the node binds the listener.
    pub listener: Option<Arc<TlsListener>>,
    /// Opens TLS connections; `None` unless the node connects to the listener.
    pub connector: Option<TlsConnector>,
    current: Mutex<Arc<Loaded>>,
}

/// What the node does with a listener.
struct Usage {
    name: String,
    protocol: SecurityProtocol,
    is_bound: bool,
    is_inter_broker: bool,
    /// The node connects to this listener of other nodes.
    connects: bool,
}

/// Settings with the contents of their files.
pub struct Loaded {
    pub settings: ListenerTls,
    /// Versions of the files, taken before they were read.
    pub files: Files,
    pub credentials: Credentials,
    listener: Option<Arc<TlsListener>>,
    connector: Option<TlsConnector>,
}

impl Certificates {
    /// Reads the stores of all listeners with TLS that the node binds or connects to.
    pub fn of_all(settings: &Settings) -> Vec<Result<Certificates, String>> {
        let listeners = &settings.listeners;
        let to_controllers = listeners.to_controllers().to_uppercase();
        let mut names: Vec<&str> = listeners.bound().map(|endpoint| endpoint.name.as_str()).collect();
        if !names.contains(&to_controllers.as_str()) {
            names.push(&to_controllers);
        }
        let of_console = settings.console.client_listener(listeners).ok().flatten();
        let of_rest = settings.rest.client_listener(listeners).ok().flatten();
        let usages = names.into_iter().filter_map(|name| {
            Some(Usage {
                name: name.to_owned(),
                protocol: listeners.protocol_of(name).filter(|protocol| protocol.uses_tls())?,
                is_bound: listeners.bound().any(|endpoint| endpoint.name == name),
                is_inter_broker: settings.identity.is_broker && name == listeners.inter_broker,
                connects: name == to_controllers
                    || of_console.into_iter().chain(of_rest).any(|endpoint| endpoint.name == name)
                    || (settings.identity.is_broker && name == listeners.inter_broker),
            })
        });
        let registry = &settings.registry;
        let console = &settings.console;
        let of_https = [
            registry
                .uses_tls()
                .then(|| Usage::of_https(RegistrySettings::LISTENER_NAME, registry.protocol(listeners))),
            console
                .uses_tls()
                .then(|| Usage::of_https(ConsoleSettings::LISTENER_NAME, ConsoleSettings::PROTOCOL)),
            settings
                .rest
                .uses_tls()
                .then(|| Usage::of_https(RestSettings::LISTENER_NAME, RestSettings::PROTOCOL)),
        ];
        usages.chain(of_https.into_iter().flatten()).map(|usage| Certificates::new(usage, settings)).collect()
    }

    fn new(usage: Usage, settings: &Settings) -> Result<Certificates, String> {
        let loaded = usage.load(usage.settings(settings)?)?;
        let listener = loaded.listener.clone();
        let connector = loaded.connector.clone();
        Ok(Certificates { usage, listener, connector, current: Mutex::new(Arc::new(loaded)) })
    }

    pub fn name(&self) -> &str {
        &self.usage.name
    }

    pub fn current(&self) -> Arc<Loaded> {
        self.current.lock().clone()
    }

    /// The part of `settings` for this listener.
    pub fn settings(&self, settings: &Settings) -> Result<ListenerTls, String> {
        self.usage.settings(settings)
    }

    /// Changes to `settings` as if the node had started with them.
    pub fn adopt(&self, settings: &Settings) -> Result<(), String> {
        let wanted = self.settings(settings)?;
        if wanted != self.current().settings {
            self.switch_to(self.usage.load(wanted)?);
        }
        Ok(())
    }

    /// Whether [`Certificates::reload`] would accept `proposed`.
    pub fn check_change(&self, proposed: &Settings) -> Result<(), String> {
        let check = || match self.settings(proposed)? {
            wanted if wanted == self.current().settings => Ok(()),
            wanted => self.successor(wanted).map(drop),
        };
        check().map_err(|why| format!("Validation of dynamic config update of SSLFactory failed: {why}"))
    }

    /// Reads the stores again, and uses them if they may replace the current ones.
    pub fn reload(&self, wanted: ListenerTls) -> Result<(), String> {
        let reloaded = self.successor(wanted.clone()).map(|loaded| self.switch_to(loaded));
        reloaded.map_err(|why| {
            match self.with_new_trust(wanted.options).map(|loaded| self.switch_to(loaded)) {
                Some(()) => format!("{why}; only the trust store was reloaded, and the old key stays in use"),
                None => format!("{why}; the old certificates stay in use"),
            }
        })
    }

    /// The current key with the trust store of `wanted`, so that a removed CA does not stay trusted because of a bad key.
    fn with_new_trust(&self, wanted: TlsOptions) -> Option<Loaded> {
        let old = self.current();
        wanted.trust_store.as_ref().and(old.settings.options.trust_store.as_ref())?;
        let new =
            old.credentials.with_trust_of(&credentials(&TlsOptions { key_store: None, ..wanted }).ok()?);
        if self.usage.is_inter_broker {
            check_handshake(&new, &new).ok()?;
        }
        // Without versions of files, the next look differs, also if the old files come back.
        self.usage.with(old.settings.clone(), Files::default(), new).ok()
    }

    fn successor(&self, wanted: ListenerTls) -> Result<Loaded, String> {
        let old = self.current();
        let new = self.usage.load(wanted)?;
        let allows_dn = new.settings.allows_dn_changes;
        let allows_san = new.settings.allows_san_changes;
        check_replacement(&old.credentials, &new.credentials, allows_dn, allows_san)
            .map_err(|why| self.usage.line(why))?;
        let now_ms = Clock::start().now().wall_ms;
        // An expired certificate that stays does not keep the trust store from changing.
        if new.credentials.own_certificates() != old.credentials.own_certificates() {
            new.credentials.check_time(now_ms).map_err(|why| self.usage.line(why))?;
        }
        // Other brokers still have the old certificate, unless it has expired and is of no use anyway.
        if self.usage.is_inter_broker && old.credentials.check_time(now_ms).is_ok() {
            // Settings change for one broker at a time. A new file of trusted certificates is meant for all of them.
            let others = old.credentials.with_trust_of(if new.settings == old.settings {
                &new.credentials
            } else {
                &old.credentials
            });
            let both =
                check_handshake(&new.credentials, &others).and(check_handshake(&others, &new.credentials));
            both.map_err(|why| {
                self.usage.line(format!("brokers with the old and the new stores could not connect: {why}"))
            })?;
        }
        Ok(new)
    }

    fn switch_to(&self, loaded: Loaded) {
        if let Some((listener, new)) = self.listener.as_ref().zip(loaded.listener.as_ref()) {
            listener.replace(new);
        }
        if let Some((connector, new)) = self.connector.as_ref().zip(loaded.connector.as_ref()) {
            connector.replace(new);
        }
        *self.current.lock() = Arc::new(loaded);
    }
}

impl Usage {
    fn of_https(name: &str, protocol: SecurityProtocol) -> Usage {
        Usage { name: name.to_owned(), protocol, is_bound: true, is_inter_broker: false, connects: true }
    }

    fn settings(&self, settings: &Settings) -> Result<ListenerTls, String> {
        settings.security.tls.of_listener(&self.name, self.protocol).map_err(|fault| match fault.advice {
            Some(advice) => format!("{fault}; {advice}"),
            None => fault.to_string(),
        })
    }

    fn load(&self, settings: ListenerTls) -> Result<Loaded, String> {
        let loaded = self.read(settings).map_err(|why| self.line(why))?;
        if self.is_inter_broker {
            check_handshake(&loaded.credentials, &loaded.credentials).map_err(|why| {
                self.line(format!("brokers with these stores cannot connect to each other: {why}"))
            })?;
        }
        Ok(loaded)
    }

    fn read(&self, settings: ListenerTls) -> Result<Loaded, TlsSetupFault> {
        let files = Files::of(&settings.options);
        let credentials = credentials(&settings.options)?;
        self.with(settings, files, credentials)
    }

    fn with(
        &self,
        settings: ListenerTls,
        files: Files,
        credentials: Credentials,
    ) -> Result<Loaded, TlsSetupFault> {
        let mut listener = None;
        if self.is_bound {
            let acceptor = TlsAcceptor::with(&credentials)?;
            let rules = PrincipalRules::parse(&settings.principal_rules)?;
            listener = Some(Arc::new(TlsListener::new(self.protocol, acceptor, rules)));
        }
        let connector = self.connects.then(|| TlsConnector::with(&credentials)).transpose()?;
        Ok(Loaded { settings, files, credentials, listener, connector })
    }

    fn line(&self, why: impl std::fmt::Display) -> String {
        format!("listener {}: {why}", self.name)
    }
}
