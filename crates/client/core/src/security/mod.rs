//! Encryption and authentication of connections: `security.protocol`, `ssl.*` and `sasl.*`.
//!
//! ```no_run
//! use klamm_client_core::{Cluster, Producer, Security, properties};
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
//! - `fault`: settings that cannot be used
//! - `tls`: handshakes; `sasl`: credentials; `absent`: builds without their features
//! - `tokens`: the current OAuth token; `endpoint`: requests a new one; `random`: nonces

#[cfg(not(feature = "sasl"))]
mod absent;
#[cfg(feature = "sasl")]
mod endpoint;
mod fault;
#[cfg(feature = "sasl")]
pub(crate) mod random;
#[cfg(feature = "sasl")]
pub(crate) mod sasl;
#[cfg(feature = "tls")]
pub(crate) mod tls;
#[cfg(feature = "sasl")]
pub(crate) mod tokens;

use std::fmt;
use std::sync::Arc;

#[cfg(feature = "sasl")]
pub use self::random::OsRng;
pub use crate::fault::authentication::AuthenticationFault;
#[cfg(not(feature = "sasl"))]
pub(crate) use absent::*;
pub use fault::SecurityFault;
pub use klamm_config::tls::TlsOptions;
#[cfg(feature = "sasl")]
pub use klamm_security::sasl::{Login, scram::Hash as ScramHash};
pub use tls::TlsConnector;

use sasl::Sasl;

/// How a client encrypts its connections and authenticates itself. The default is PLAINTEXT. Clones share keys and OAuth
/// tokens, so a program needs only one for all its clients.
#[derive(Clone, Default)]
pub struct Security {
    pub(crate) tls: Option<TlsConnector>,
    pub(crate) sasl: Option<Arc<Sasl>>,
}

impl Security {
    /// TLS if there is a connector, SASL if there is a login. New connections use the certificates that the connector has
    /// loaded last.
    ///
    /// # Errors
    /// [`SecurityFault`]: the file or the endpoint of OAuth tokens cannot be used.
    #[cfg(feature = "sasl")]
    pub fn new(tls: Option<TlsConnector>, login: Option<&Login>) -> Result<Security, SecurityFault> {
        Ok(Security { tls, sasl: login.cloned().map(Sasl::new).transpose()?.map(Arc::new) })
    }

    /// The same TLS settings with another login.
    ///
    /// # Errors
    /// As [`Security::new`].
    #[cfg(feature = "sasl")]
    pub fn with_login(&self, login: &Login) -> Result<Security, SecurityFault> {
        Security::new(self.tls.clone(), Some(login))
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
        let mechanism = self.sasl.as_ref().map(|sasl| sasl.mechanism());
        f.debug_struct("Security").field("protocol", &self.protocol()).field("mechanism", &mechanism).finish()
    }
}
