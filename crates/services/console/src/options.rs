//! What a console needs from its node.

use std::net::IpAddr;
use std::sync::Arc;

use klamm_audit::Audit;
use klamm_base::rng::Rng;
use klamm_client_core::Address;
use klamm_security::sasl::{Identity, Login, Mechanism};
use klamm_settings::{ConsoleSettings, HttpListener};
use klamm_transport::{TlsAcceptor, TlsConnector};

use crate::node::LocalNode;
use crate::workers::Workers;

pub struct Options {
    /// `host_names` includes the advertised names of the node.
    pub settings: ConsoleSettings,
    pub listener: HttpListener,
    /// The console's own certificate for `https`, and its trust in the certificates of other nodes' consoles.
    pub tls: Option<(TlsAcceptor, TlsConnector)>,
    /// Maximum number of connections of a socket.
    pub connections_max: usize,
    pub node_id: i32,
    pub node: Arc<dyn LocalNode>,
    pub cluster_id: String,
    pub audit: Audit,
    pub cluster: ClusterAccess,
    pub registry: Option<RegistryAccess>,
    pub workers: Option<Workers>,
    /// `None` if the console serves every client as the user ANONYMOUS.
    pub logins: Option<Logins>,
    pub accounts: Arc<dyn Accounts>,
    /// Creates the generator of session keys, which must be unpredictable.
    pub rng: fn() -> Box<dyn Rng>,
}

/// The broker's listener to which the console connects.
pub struct ClusterAccess {
    pub address: Address,
    pub tls: Option<TlsConnector>,
}

/// The Schema Registry of the node.
pub struct RegistryAccess {
    pub url: String,
    pub tls: Option<TlsConnector>,
}

/// How users log in.
pub struct Logins {
    pub mechanisms: Vec<Mechanism>,
}

/// The users of the cluster. The methods may block.
pub trait Accounts: Send + Sync {
    /// Decides as the broker's listener does.
    ///
    /// # Errors
    /// Why the credentials are refused, for the log.
    fn log_in(&self, login: &Login) -> Result<Identity, String>;

    /// Brokers see the address of the console instead of the client's. Whether an ACL would therefore give the user a
    /// right that they do not have at `client`.
    fn evades_host_acl(&self, user: &str, client: IpAddr) -> bool;
}
