//! How a client, or a node as the client of other nodes, logs in. Kafka: `SaslConfigs`.

use super::scope::{JAAS, JavaClass, Scope};
use super::secret::Secret;
use crate::definition::boolean;
use crate::fault::ConfigFault;
use crate::properties::Properties;
use crate::value::Value;

const DEFAULT_MECHANISM: &str = "GSSAPI";
/// Only clients have this setting.
const URL_ENCODE: &str = "sasl.oauthbearer.header.urlencode";

#[derive(Clone, Debug, PartialEq)]
pub struct LoginSettings {
    /// Name of the mechanism as it is set; it may be unknown.
    pub mechanism: String,
    /// The listener of a node, in lower case; `None` for a client.
    pub listener: Option<String>,
    /// Name of the setting that has the JAAS entry, or would have it.
    pub jaas_setting: String,
    pub jaas: Option<Secret>,
    /// `sasl.login.class`
    pub login_class: Option<JavaClass>,
    /// `sasl.login.callback.handler.class`
    pub login_handler: Option<JavaClass>,
    /// `sasl.client.callback.handler.class`
    pub client_handler: Option<JavaClass>,
    /// `sasl.oauthbearer.jwt.validator.class`
    pub jwt_validator: Option<JavaClass>,
    pub token_request: TokenRequestSettings,
    pub refresh: RefreshSettings,
    /// `sasl.kerberos.service.name`
    pub kerberos_service: Option<String>,
}

/// How an OAuth token is requested.
#[derive(Clone, Debug, PartialEq)]
pub struct TokenRequestSettings {
    /// `sasl.oauthbearer.jwt.retriever.class`
    pub retriever: Option<JavaClass>,
    pub url: Option<String>,
    pub client_id: Option<String>,
    pub client_secret: Option<Secret>,
    pub scope: Option<String>,
    /// Whether id and secret are URL-encoded in the header `Authorization`.
    pub is_url_encoded: bool,
    /// Name of a setting that asks for a client assertion instead of a secret.
    pub assertion_setting: Option<String>,
    pub connect_timeout_ms: Option<i64>,
    pub read_timeout_ms: Option<i64>,
    pub retry_backoff_ms: i64,
    pub retry_backoff_max_ms: i64,
}

/// When a token is replaced: `sasl.login.refresh.*`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RefreshSettings {
    pub window_factor: f64,
    pub min_period_ms: i64,
    pub buffer_ms: i64,
}

impl LoginSettings {
    /// Reads the settings of a client, and ignores names that are not about SASL.
    ///
    /// # Errors
    /// A value is invalid.
    pub fn from_properties(properties: &Properties) -> Result<LoginSettings, ConfigFault> {
        let scope = Scope::of_client(properties);
        let mechanism = scope.find("sasl.mechanism").map_or(DEFAULT_MECHANISM, |(_, text)| text);
        LoginSettings::read(&scope, mechanism)
    }

    /// Reads from the settings of a node how it logs in to this listener of other nodes.
    ///
    /// # Errors
    /// A value is invalid.
    pub fn of_node(
        texts: &Properties,
        listener: &str,
        mechanism: &str,
    ) -> Result<LoginSettings, ConfigFault> {
        LoginSettings::read(&Scope::of_mechanism(texts, listener, mechanism), mechanism)
    }

    /// Whether the JAAS entry must come from the file of `-Djava.security.auth.login.config`.
    pub fn needs_login_file(&self) -> bool {
        self.jaas.is_none()
    }

    pub(super) fn read(scope: &Scope<'_>, mechanism: &str) -> Result<LoginSettings, ConfigFault> {
        Ok(LoginSettings {
            mechanism: mechanism.to_owned(),
            listener: scope.listener.clone(),
            jaas_setting: scope.full_name(JAAS),
            jaas: scope.own_secret(JAAS),
            login_class: scope.class("sasl.login.class"),
            login_handler: scope.class("sasl.login.callback.handler.class"),
            client_handler: scope.class("sasl.client.callback.handler.class"),
            jwt_validator: scope.class("sasl.oauthbearer.jwt.validator.class"),
            token_request: TokenRequestSettings::read(scope)?,
            refresh: RefreshSettings {
                window_factor: scope.double("sasl.login.refresh.window.factor")?,
                min_period_ms: scope.long("sasl.login.refresh.min.period.seconds")? * 1_000,
                buffer_ms: scope.long("sasl.login.refresh.buffer.seconds")? * 1_000,
            },
            kerberos_service: scope.text("sasl.kerberos.service.name")?,
        })
    }
}

impl TokenRequestSettings {
    fn read(scope: &Scope<'_>) -> Result<TokenRequestSettings, ConfigFault> {
        let assertions = ["sasl.oauthbearer.assertion.file", "sasl.oauthbearer.assertion.claim.iss"];
        let assertion = assertions.into_iter().find_map(|name| scope.find(name));
        let encoded = scope.find(URL_ENCODE).map(|(_, text)| Value::parse(&boolean(URL_ENCODE, false), text));
        Ok(TokenRequestSettings {
            retriever: scope.class("sasl.oauthbearer.jwt.retriever.class"),
            url: scope.text("sasl.oauthbearer.token.endpoint.url")?,
            client_id: scope.text("sasl.oauthbearer.client.credentials.client.id")?,
            client_secret: scope.text("sasl.oauthbearer.client.credentials.client.secret")?.map(Secret::new),
            scope: scope.text("sasl.oauthbearer.scope")?,
            is_url_encoded: encoded.transpose()? == Some(Value::Boolean(true)),
            assertion_setting: assertion.map(|(name, _)| name.to_owned()),
            connect_timeout_ms: scope.optional_long("sasl.login.connect.timeout.ms")?,
            read_timeout_ms: scope.optional_long("sasl.login.read.timeout.ms")?,
            retry_backoff_ms: scope.long("sasl.login.retry.backoff.ms")?,
            retry_backoff_max_ms: scope.long("sasl.login.retry.backoff.max.ms")?,
        })
    }
}
