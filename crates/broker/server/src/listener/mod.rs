//! Listeners: the addresses a node is reached at, each with a name and a role.

mod accept;
mod bind;
pub mod descriptors;
mod machine;

use std::sync::Arc;

use klamm_audit::Audit;
use klamm_node::ListenerRole;
use klamm_security::sasl::SaslListener;

pub use crate::connection::handshake::TlsListener;
pub use accept::{Acceptor, accept};
pub(crate) use bind::has_address;
pub use bind::{BindFault, Bound, Reserved, bind, reserve};
pub use machine::{host_name, machine_name};

/// One listener of this node.
#[derive(Clone)]
pub struct Listener {
    /// Upper case, e.g. `PLAINTEXT`.
    pub name: Arc<str>,
    pub role: ListenerRole,
    pub tls: Option<Arc<TlsListener>>,
    pub sasl: Option<Arc<SaslListener>>,
    /// Gets the results of TLS handshakes.
    pub audit: Audit,
}

impl Listener {
    pub fn plaintext(name: &str, role: ListenerRole) -> Listener {
        Listener { name: name.into(), role, tls: None, sasl: None, audit: Audit::default() }
    }
}
