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

use klamm_config::Properties;
use klamm_config::settings::security::sasl::LoginSettings;
use klamm_security::sasl::LoginFile;

pub use authentication::AuthenticationFault;
pub use fault::SecurityFault;
pub use klamm_config::settings::security::tls::TlsOptions;
pub use klamm_security::sasl::Login;
pub use klamm_security::sasl::scram::Hash as ScramHash;
pub use klamm_transport::TlsConnector;

use crate::properties;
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

    /// Removes `security.protocol`, `ssl.*` and `sasl.*` from the properties, and reads the files that they name. The
    /// remaining properties are for the functions of [`properties`]. As in Kafka, settings that the protocol does not use
    /// are ignored.
    ///
    /// Without `sasl.jaas.config`, the login is the entry `KafkaClient` of the file that `-Djava.security.auth.login.config`
    /// names in `KAFKA_OPTS`.
    ///
    /// # Errors
    /// [`SecurityFault`]; the properties are unchanged then.
    pub fn take(given: &mut Properties) -> Result<Security, SecurityFault> {
        let is_security =
            |name: &str| name == "security.protocol" || name.starts_with("ssl.") || name.starts_with("sasl.");
        let (protocol, resolved) = properties::security_protocol(given, is_security)?;
        let tls = protocol.ends_with("SSL").then(|| connector(&resolved)).transpose()?;
        let login = protocol.starts_with("SASL").then(|| login(&resolved)).transpose()?;
        let security = Security::new(tls, login.as_ref())?;
        given.retain(|name, _| !is_security(name));
        Ok(security)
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

fn connector(properties: &Properties) -> Result<TlsConnector, SecurityFault> {
    TlsConnector::new(&TlsOptions::from_properties(properties)?).map_err(SecurityFault::tls)
}

fn login(properties: &Properties) -> Result<Login, SecurityFault> {
    let settings = LoginSettings::from_properties(properties)?;
    let file = if settings.needs_login_file() { login_file()? } else { None };
    Login::with_kerberos(&settings, file.as_ref(), klamm_gssapi::library()).map_err(SecurityFault::sasl)
}

/// The JAAS file that the environment names.
fn login_file() -> Result<Option<LoginFile>, SecurityFault> {
    let variables = klamm_config::environment::text_variables(std::env::vars_os());
    let Some(path) = klamm_config::jvm::login_file(&variables) else { return Ok(None) };
    let bytes = std::fs::read(&path).map_err(|error| {
        SecurityFault::Sasl(format!(
            "java.security.auth.login.config: cannot read {}: {error}",
            path.display()
        ))
    })?;
    LoginFile::parse(&path, &bytes).map(Some).map_err(SecurityFault::sasl)
}
