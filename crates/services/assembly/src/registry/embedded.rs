//! The registry in the process of a broker. It is a client of the cluster, with the broker's own credentials.

use std::sync::Arc;

use klamm_client_core::{Address, ClusterOptions};
use klamm_config::tls::ClientAuth;
use klamm_node::{Node, Services};
use klamm_registry::{AccessOptions, Authority, CLIENT_ID_PREFIX, ClusterAccess, Handle, Options, Registry};
use klamm_security::sasl::Mechanism;
use klamm_server::clock::Clock;
use klamm_server::listener::machine_name;
use klamm_settings::{RegistrySettings, SecurityProtocol, Settings};
use tracing::{info, warn};

use super::broker::LocalBroker;
use super::sockets::{self, Sockets};
use crate::fault::ServerFault;
use crate::security::NodeSecurity;

const NAME: &str = RegistrySettings::LISTENER_NAME;

/// The registry of a node, if it has one.
pub struct Embedded {
    sockets: Sockets,
    running: Option<Registry>,
}

impl Embedded {
    /// Binds the addresses, and sets the ports that the system chose. Clients wait until the start.
    ///
    /// # Errors
    /// An address cannot be bound.
    pub fn bind(settings: &mut Settings) -> Result<Embedded, ServerFault> {
        Ok(Embedded {
            sockets: sockets::listen(&mut settings.registry, RegistrySettings::LISTENERS)?,
            running: None,
        })
    }

    /// The registry connects to the broker when the caller next waits, so the broker's listeners must be opened before that.
    ///
    /// # Errors
    /// The sockets cannot be watched.
    pub fn start(
        &mut self,
        settings: &Settings,
        security: &NodeSecurity,
        node: &Arc<Node>,
        clock: Clock,
    ) -> Result<(), ServerFault> {
        if self.sockets.is_empty() {
            return Ok(());
        }
        let broker = own_address(settings);
        let client_id = format!("{CLIENT_ID_PREFIX}{}", settings.identity.node_id);
        let options = Options {
            settings: settings.registry.clone(),
            connections_max: sockets::connections_max(),
            sockets: std::mem::take(&mut self.sockets),
            host_name: settings.registry.advertised_host().unwrap_or(&broker.host).to_owned(),
            tls: security.tls_of(NAME).map(|tls| tls.acceptor()).zip(security.connector_of(NAME)),
            access: access(settings, security, node.clone(), clock),
            cluster: ClusterAccess {
                options: sockets::for_registry(ClusterOptions::new(vec![broker]), client_id),
                security: security.caller().to_brokers.clone(),
            },
        };
        warn_of_access(settings, &options.access);
        self.running = Some(
            Registry::start(options).map_err(|source| ServerFault::System { what: "event queue", source })?,
        );
        info!(target: "klamm_registry", "the Schema Registry is at {}", sockets::addresses(&settings.registry));
        Ok(())
    }

    /// `None` without a registry, and before the start.
    pub fn handle(&self) -> Option<Handle> {
        self.running.as_ref().map(Registry::handle)
    }

    /// Completes only after a panic of the registry's thread.
    pub async fn failed(&self) {
        match &self.running {
            Some(registry) => registry.ended().await,
            None => std::future::pending().await,
        }
    }

    pub fn announce_stop(&self) {
        self.running.iter().for_each(Registry::announce_stop);
    }

    /// Must come before the broker stops: the registry needs it to leave its group.
    pub async fn stop(self) {
        if let Some(registry) = self.running {
            registry.stop().await;
        }
    }
}

/// The address that this broker advertises to the others.
fn own_address(settings: &Settings) -> Address {
    let listeners = &settings.listeners;
    let endpoint = listeners.advertised.iter().find(|endpoint| endpoint.name == listeners.inter_broker);
    endpoint.map_or_else(
        || Address::new(machine_name(), 0),
        |endpoint| Address::new(&*endpoint.host, endpoint.port),
    )
}

fn access(settings: &Settings, security: &NodeSecurity, node: Arc<Node>, clock: Clock) -> AccessOptions {
    let sasl =
        settings.registry.login_listener(&settings.listeners).and_then(|name| security.sasl().listener(name));
    let names = sasl.iter().flat_map(|sasl| sasl.mechanism_names());
    let tls = security.tls_of(NAME);
    AccessOptions {
        audit: Services(&node).audit().clone(),
        mechanisms: names.filter_map(|name| Mechanism::from_name(&name)).collect(),
        allows_anonymous: sasl.is_none() || settings.registry.allows_anonymous,
        needs_certificates: settings.registry.uses_tls()
            && needs_certificates(settings, NAME, settings.registry.protocol(&settings.listeners)),
        applies_acls: settings.registry.applies_acls && settings.security.authorization.is_enabled,
        user_of_certificate: Box::new(move |name| tls.as_ref()?.user_of(name)),
        authority: Authority::Broker(Arc::new(LocalBroker { node, clock, listener_name: NAME.into(), sasl })),
    }
}

fn needs_certificates(settings: &Settings, listener: &str, protocol: SecurityProtocol) -> bool {
    let tls = settings.security.tls.of_listener(listener, protocol);
    tls.is_ok_and(|tls| tls.options.client_auth == ClientAuth::Required)
}

fn warn_of_access(settings: &Settings, access: &AccessOptions) {
    let has_http = settings.registry.listeners.iter().any(|listener| !listener.is_https);
    let is_open = access.allows_anonymous && (has_http || !access.needs_certificates);
    let authenticates = settings.listeners.broker.iter().any(|it| {
        it.protocol.uses_sasl()
            || (it.protocol.uses_tls() && needs_certificates(settings, &it.name, it.protocol))
    });
    if is_open && authenticates {
        warn!(
            target: "klamm_registry",
            "the broker authenticates its clients, but the Schema Registry serves clients without credentials; use https \
             with ssl.client.auth=required, or a listener with SASL without klamm.schema.registry.allow.anonymous"
        );
    }
    if has_http && !access.mechanisms.is_empty() {
        warn!(target: "klamm_registry", "passwords and tokens reach the Schema Registry unencrypted; use https");
    }
}
