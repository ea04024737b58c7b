//! What the program that runs a registry provides.

use std::net::TcpListener;

use klamm_access::AccessOptions;
use klamm_client_core::{Cluster, ClusterOptions, Security};
use klamm_settings::{HttpListener, RegistrySettings};
use klamm_transport::{TlsAcceptor, TlsConnector};

pub struct Options {
    pub settings: RegistrySettings,
    /// The listening sockets, with the port in use.
    pub sockets: Vec<(HttpListener, TcpListener)>,
    /// Maximum number of connections of each socket.
    pub connections_max: usize,
    /// The name under which other nodes reach this one.
    pub host_name: String,
    /// The TLS settings for listeners with `https`, and for requests to the writer.
    pub tls: Option<(TlsAcceptor, TlsConnector)>,
    pub access: AccessOptions,
    pub cluster: ClusterAccess,
}

/// How the registry reaches the cluster of its topic.
#[derive(Clone)]
pub struct ClusterAccess {
    /// The client id must differ between the nodes of a registry, and stay the same when a node restarts.
    pub options: ClusterOptions,
    pub security: Security,
}

impl ClusterAccess {
    /// A client with connections of its own.
    pub(crate) fn client(&self) -> Cluster {
        Cluster::with_security(self.options.clone(), self.security.clone())
    }
}
