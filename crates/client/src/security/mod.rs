//! Encryption and authentication of connections: `security.protocol`, `ssl.*` and `sasl.*`.
//!
//! ```no_run
//! use klamm_client::{Cluster, Producer, Security, properties};
//!
//! # async fn example() -> Result<(), Box<dyn std::error::Error>> {
//! let mut given = properties::parse_properties(&std::fs::read("client.properties")?)?;
//! let security = Security::take(&mut given)?;
//! let settings = properties::producer(&given)?;
//! let producer = Producer::start(Cluster::with_security(settings.cluster, security), settings.producer);
//! # Ok(())
//! # }
//! ```
//!
//! - `fault`: settings that cannot be used; `authentication`: failed authentications
//! - `tokens`: the current OAuth token; `endpoint`: requests a new one; `random`: nonces

pub(crate) mod authentication;
mod endpoint;
mod fault;
pub(crate) mod random;
pub(crate) mod tokens;

use std::fmt;
use std::sync::Arc;

pub use authentication::AuthenticationFault;
pub use fault::SecurityFault;
pub use klamm_config::settings::security::tls::TlsOptions;
pub use klamm_security::sasl::Login;
pub use klamm_security::sasl::scram::Hash as ScramHash;
pub use klamm_transport::TlsConnector;

use tokens::Tokens;

/// How a client encrypts its connections and authenticates itself. The default is PLAINTEXT. Clones share keys and OAuth
/// tokens, so a program needs only one for all its clients.
#[derive(Clone, Default)]
pub struct Security {
    pub(crate) tls: Option<TlsConnector>,
    pub(crate) sasl: Option<Arc<Sasl>>,
}

/// The credentials of a client.
pub(crate) struct Sasl {
    pub login: Login,
    /// Only for OAUTHBEARER.
    pub tokens: Option<Arc<Tokens>>,
    /// Locked while a thread waits for the KDC, so that repeated attempts do not pile up threads.
    pub turn: Arc<tokio::sync::Mutex<()>>,
}

impl Security {
    /// TLS if there is a connector, SASL if there is a login. New connections use the certificates that the connector has
    /// loaded last.
    ///
    /// # Errors
    /// [`SecurityFault`]: the file or the endpoint of OAuth tokens cannot be used.
    pub fn new(tls: Option<TlsConnector>, login: Option<&Login>) -> Result<Security, SecurityFault> {
        let Some(login) = login else { return Ok(Security { tls, sasl: None }) };
        let tokens = Tokens::of(login)?.map(Arc::new);
        Ok(Security {
            tls,
            sasl: Some(Arc::new(Sasl { login: login.clone(), tokens, turn: Arc::default() })),
        })
    }

    /// The value of `security.protocol`.
    pub fn protocol(&self) -> &'static str {
        match (self.sasl.is_some(), self.tls.is_some()) {
            (false, false) => "PLAINTEXT",
            (false, true) => "SSL",
            (true, false) => "SASL_PLAINTEXT",
            (true, true) => "SASL_SSL",
        }
    }
}

impl fmt::Debug for Security {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mechanism = self.sasl.as_ref().map(|sasl| sasl.login.mechanism().name());
        f.debug_struct("Security").field("protocol", &self.protocol()).field("mechanism", &mechanism).finish()
    }
}
