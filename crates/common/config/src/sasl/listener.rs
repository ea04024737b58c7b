//! How a listener authenticates its clients. Kafka: `BrokerSecurityConfigs`.

use super::login::LoginSettings;
use super::scope::{JavaClass, MAX_REAUTH, Scope};
use crate::fault::ConfigFault;
use crate::properties::Properties;

/// Maximum size of a frame before the authentication, unless `sasl.server.max.receive.size` is set. The largest usual
/// tokens, Kerberos tickets of Active Directory, have 48,000 bytes.
const FRAME_BYTES_MAX: usize = 64 * 1024;
const RECEIVE_SIZE: &str = "sasl.server.max.receive.size";

#[derive(Clone, Debug, PartialEq)]
pub struct ListenerSaslSettings {
    /// Name of the listener.
    pub name: String,
    /// One for each of `sasl.enabled.mechanisms`.
    pub mechanisms: Vec<MechanismSettings>,
    pub frame_bytes_max: usize,
}

/// One mechanism of a listener.
#[derive(Clone, Debug, PartialEq)]
pub struct MechanismSettings {
    /// Name of the mechanism and its JAAS entry.
    pub login: LoginSettings,
    /// `connections.max.reauth.ms`
    pub max_reauth_ms: i64,
    /// Name of the setting `sasl.server.callback.handler.class` of this mechanism.
    pub handler_setting: String,
    pub handler: Option<JavaClass>,
    pub jwt: JwtSettings,
    /// `sasl.kerberos.principal.to.local.rules`
    pub kerberos_rules: Vec<String>,
}

/// How signed OAuth tokens are checked: `sasl.oauthbearer.*`.
#[derive(Clone, Debug, PartialEq)]
pub struct JwtSettings {
    pub jwks_url: Option<String>,
    pub jwks_refresh_ms: i64,
    pub jwks_retry_backoff_ms: i64,
    pub jwks_retry_backoff_max_ms: i64,
    pub audiences: Vec<String>,
    pub allows_any_audience: bool,
    pub issuer: Option<String>,
    pub allows_any_issuer: bool,
    pub clock_skew_ms: i64,
    pub subject_claim: String,
    pub scope_claim: String,
}

impl ListenerSaslSettings {
    /// Reads the settings of the listener with this name from those of a node.
    ///
    /// # Errors
    /// A value is invalid.
    pub fn read(texts: &Properties, listener: &str) -> Result<ListenerSaslSettings, ConfigFault> {
        let scope = Scope::of_listener(texts, listener);
        let names = scope.list("sasl.enabled.mechanisms")?;
        let read = |name: &String| MechanismSettings::read(&Scope::of_mechanism(texts, listener, name), name);
        let frame_bytes_max = match scope.find(RECEIVE_SIZE) {
            Some(_) => usize::try_from(scope.long(RECEIVE_SIZE)?).unwrap_or(FRAME_BYTES_MAX),
            None => FRAME_BYTES_MAX,
        };
        Ok(ListenerSaslSettings {
            name: listener.to_owned(),
            mechanisms: names.iter().map(read).collect::<Result<_, _>>()?,
            frame_bytes_max,
        })
    }
}

impl MechanismSettings {
    fn read(scope: &Scope<'_>, name: &str) -> Result<MechanismSettings, ConfigFault> {
        const HANDLER: &str = "sasl.server.callback.handler.class";
        Ok(MechanismSettings {
            login: LoginSettings::read(scope, name)?,
            max_reauth_ms: scope.long(MAX_REAUTH)?,
            handler_setting: scope.full_name(HANDLER),
            handler: scope.class(HANDLER),
            jwt: JwtSettings::read(scope)?,
            kerberos_rules: scope.list("sasl.kerberos.principal.to.local.rules")?,
        })
    }
}

impl JwtSettings {
    fn read(scope: &Scope<'_>) -> Result<JwtSettings, ConfigFault> {
        Ok(JwtSettings {
            jwks_url: scope.text("sasl.oauthbearer.jwks.endpoint.url")?,
            jwks_refresh_ms: scope.long("sasl.oauthbearer.jwks.endpoint.refresh.ms")?,
            jwks_retry_backoff_ms: scope.long("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms")?,
            jwks_retry_backoff_max_ms: scope.long("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms")?,
            audiences: scope.list("sasl.oauthbearer.expected.audience")?,
            allows_any_audience: scope.boolean("sasl.oauthbearer.allow.unverified.audience")?,
            issuer: scope.text("sasl.oauthbearer.expected.issuer")?,
            allows_any_issuer: scope.boolean("sasl.oauthbearer.allow.unverified.issuer")?,
            clock_skew_ms: scope.long("sasl.oauthbearer.clock.skew.seconds")? * 1_000,
            subject_claim: scope.text("sasl.oauthbearer.sub.claim.name")?.unwrap_or_default(),
            scope_claim: scope.text("sasl.oauthbearer.scope.claim.name")?.unwrap_or_default(),
        })
    }
}
