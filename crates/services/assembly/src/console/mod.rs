//! Runs the web console of `klamm_console` in the process of a broker.
//!
//! * `accounts` – the users and ACLs of the node, for logins
//! * `listener` – the broker's listener to which the console connects
//! * `node` – its history, activity and log

mod accounts;
mod listener;
mod node;

use std::net::TcpListener;
use std::sync::Arc;

use klamm_client_core::Address;
use klamm_console::{ClusterAccess, Logins, Options, RegistryAccess, Workers};
use klamm_http::LazyService;
use klamm_node::Services;
use klamm_security::sasl::Mechanism;
use klamm_server::OsRng;
use klamm_server::listener::{bind, host_name};
use klamm_server::logging;
use klamm_server::metrics::Observed;
use klamm_settings::{ConsoleSettings, Endpoint, HttpListener, RegistrySettings, Settings};
use tracing::{info, warn};

use crate::fault::ServerFault;
use crate::registry::{BACKLOG, LocalBroker, connections_max};
use crate::security::NodeSecurity;
pub use accounts::NodeAccounts;
pub use listener::{Deputy, check_console};
use listener::{OTHER_LISTENER, client_listener};
use node::LocalView;

const LOGGER: &str = "klamm_console";

/// The sockets of a node's console, and the broker's listener and the workers to which it connects; empty without a
/// console.
pub struct BoundConsole(Option<(Vec<TcpListener>, Endpoint, Option<Workers>)>);

impl BoundConsole {
    /// Listens, and sets the port that the system chose. Clients wait until the start.
    ///
    /// # Errors
    /// The address cannot be bound, users could not log in, or the file for Kafka Connect cannot be used.
    pub fn bind(settings: &mut Settings) -> Result<BoundConsole, ServerFault> {
        let client_listener = client_listener(settings).map_err(ServerFault::Security)?;
        let Some((own, client_listener)) = settings.console.listener.as_ref().zip(client_listener) else {
            return Ok(BoundConsole(None));
        };
        let workers = Workers::load(&settings.console).map_err(ServerFault::Security)?;
        logging::keep_recent();
        let failed = |fault| ServerFault::Listener { name: ConsoleSettings::LISTENER.to_owned(), fault };
        let bound = bind(&own.host, own.port).map_err(failed)?;
        settings.set_console_port(bound.port);
        Ok(BoundConsole(Some((bound.listen(BACKLOG).map_err(failed)?, client_listener, workers))))
    }

    /// # Errors
    /// The sockets cannot be watched, or no mechanism of the listener takes a password or a token.
    pub fn start(
        self,
        settings: &Settings,
        security: &NodeSecurity,
        observed: Arc<Observed>,
    ) -> Result<Option<LazyService>, ServerFault> {
        let Some(((sockets, endpoint, workers), listener)) = self.0.zip(settings.console.listener.clone())
        else {
            return Ok(None);
        };
        let name = ConsoleSettings::LISTENER_NAME;
        let node = &observed.work.node;
        let clock = observed.work.clock;
        let options = Options {
            audit: Services(node).audit().clone(),
            settings: ConsoleSettings {
                host_names: host_names(settings, &endpoint),
                ..settings.console.clone()
            },
            listener,
            tls: security.tls_of(name).map(|tls| tls.acceptor()).zip(security.connector_of(name)),
            connections_max: connections_max(),
            node_id: settings.identity.node_id,
            node: LocalView::start(observed.clone()),
            cluster_id: Services(node).cluster_id().to_owned(),
            cluster: ClusterAccess {
                address: Address::new(&*endpoint.host, endpoint.port),
                tls: security.connector_of(&endpoint.name),
            },
            registry: registry_access(settings, security, &endpoint),
            workers,
            logins: logins(&endpoint, security)?,
            accounts: Arc::new(NodeAccounts(LocalBroker {
                node: node.clone(),
                clock,
                listener_name: endpoint.name.as_str().into(),
                sasl: security.sasl().listener(&endpoint.name),
            })),
            rng: || Box::new(OsRng),
        };
        announce(&options);
        let console = klamm_console::start(options, sockets);
        console.map(Some).map_err(|source| ServerFault::System { what: "event queue", source })
    }
}

/// The host names of the console. Without logins only the configured names count: others on the network may be able to
/// answer for the machine's name.
fn host_names(settings: &Settings, broker: &Endpoint) -> Vec<String> {
    let mut names = settings.console.host_names.clone();
    if broker.protocol.uses_sasl() {
        names.extend(settings.listeners.advertised.iter().map(|endpoint| endpoint.host.clone()));
        // The name is not resolved, which can take seconds if it ends with `.local`.
        names.push(host_name());
    }
    names
}

/// How a service of this node reaches its Schema Registry.
pub fn registry_access(
    settings: &Settings,
    security: &NodeSecurity,
    broker: &Endpoint,
) -> Option<RegistryAccess> {
    let listener = settings.registry.advertised()?;
    // Only with TLS must the name be that of the certificate. Passwords stay on this machine otherwise.
    let host = match listener.is_https {
        true => settings.registry.advertised_host().unwrap_or(&broker.host),
        false if listener.is_on_all_interfaces() => "localhost",
        false => &listener.host,
    };
    let url = HttpListener { host: host.to_owned(), ..listener.clone() }.to_string();
    Some(RegistryAccess { url, tls: security.connector_of(RegistrySettings::LISTENER_NAME) })
}

fn logins(
    Endpoint { name, protocol, .. }: &Endpoint,
    security: &NodeSecurity,
) -> Result<Option<Logins>, ServerFault> {
    if !protocol.uses_sasl() {
        return Ok(None);
    }
    let sasl = security.sasl().listener(name);
    let names = sasl.iter().flat_map(|sasl| sasl.mechanism_names());
    let mechanisms: Vec<_> = names.filter_map(|name| Mechanism::from_name(&name)).collect();
    if mechanisms.iter().all(|mechanism| *mechanism == Mechanism::Gssapi) {
        return Err(ServerFault::Security(format!(
            "users log in to the console with SCRAM, PLAIN or OAUTHBEARER, and listener {name} has none of these; \
             enable one, or {OTHER_LISTENER}"
        )));
    }
    Ok(Some(Logins { mechanisms }))
}

fn announce(Options { listener, settings, workers, .. }: &Options) {
    info!(target: LOGGER, "the console is at {listener}");
    if settings.allows_anonymous && !settings.is_for_development {
        let what = if settings.is_read_only {
            "read all records"
        } else {
            "read all records, and change the cluster"
        };
        warn!(target: LOGGER, "the console needs no login ({}): everyone who reaches {listener} can {what}", ConsoleSettings::ANONYMOUS);
    }
    if !listener.is_https && !listener.is_loopback() {
        warn!(target: LOGGER, "passwords, tokens and records pass to and from the console unencrypted; use https");
    }
    let is_plain = |url: &&String| {
        url.starts_with("http://") && !HttpListener::parse(url).is_some_and(|it| it.is_loopback())
    };
    let has_login = workers.as_ref().is_some_and(Workers::has_login);
    if let Some(url) = settings.connect_urls.iter().find(is_plain).filter(|_| has_login) {
        warn!(target: LOGGER, "the console's login passes to {url} unencrypted; use https");
    }
}
