//! From the settings of a listener to its mechanisms. Kafka: `SaslChannelBuilder`.

use std::fmt;
use std::sync::Arc;

use klamm_config::sasl::{ListenerSaslSettings, MechanismSettings};

use super::classes::{self, SIGNED_VALIDATOR, UNSECURED_VALIDATOR};
use super::fault::SetupFault;
use super::jaas::{Context, LoginFile, Module};
use super::kerberos::{self, Kerberos, KerberosLogin, NameRules};
use super::mechanism::Mechanism;
use super::oauth::{KeyEndpoint, KeySource, Location, OAuthAcceptor, SignedValidator, UnsecuredValidator};
use super::plain::PlainUsers;
use super::scram::ScramAcceptor;
use super::server::Acceptor;

const ENABLED: &str = "sasl.enabled.mechanisms";

/// What the host provides to the mechanisms.
pub struct SaslResources<'a> {
    pub login_file: Option<&'a LoginFile>,
    /// Returns the keys of an OAuth issuer. The host fetches them before it opens the listener.
    pub key_source: &'a mut dyn FnMut(KeyEndpoint) -> Arc<dyn KeySource>,
    pub kerberos: Option<&'a dyn Kerberos>,
}

/// The mechanisms of one listener.
pub struct SaslListener {
    enabled: Vec<Enabled>,
    frame_bytes_max: usize,
    warnings: Vec<String>,
}

pub(super) struct Enabled {
    pub mechanism: Mechanism,
    pub acceptor: Arc<dyn Acceptor>,
    /// `connections.max.reauth.ms`
    pub max_reauth_ms: i64,
    is_unsecured: bool,
}

impl SaslListener {
    /// # Errors
    /// The settings cannot be honoured.
    pub fn new(
        settings: &ListenerSaslSettings,
        provided: &mut SaslResources<'_>,
    ) -> Result<SaslListener, SetupFault> {
        let setting = format!("{ENABLED} of listener {}", settings.name);
        if settings.mechanisms.is_empty() {
            return Err(SetupFault::new(setting, "it is empty", "name at least one mechanism"));
        }
        let mut listener = SaslListener {
            enabled: Vec::new(),
            frame_bytes_max: settings.frame_bytes_max,
            warnings: Vec::new(),
        };
        for own in &settings.mechanisms {
            let mechanism = kerberos::available(&own.login.mechanism, &setting, provided.kerberos)?;
            classes::check_server(own.handler.as_ref(), &own.login, mechanism)?;
            classes::check_login(&own.login, mechanism)?;
            let context = Context::find(&own.login, provided.login_file)?;
            let acceptor = match (mechanism, provided.kerberos) {
                (Mechanism::Plain, _) => listener.plain(&context)?,
                (Mechanism::Scram(hash), _) => Arc::new(ScramAcceptor::new(hash)),
                (Mechanism::OAuthBearer, _) => listener.oauth(own, &context, provided)?,
                (Mechanism::Gssapi, Some(library)) => {
                    let rules = NameRules::parse(&own.kerberos_rules)?;
                    library.acceptor(KerberosLogin::new(&own.login, &context)?, rules)?
                }
                (Mechanism::Gssapi, None) => return Err(kerberos::not_built(&setting)),
            };
            let is_unsecured = mechanism == Mechanism::OAuthBearer && !checks_signatures(own);
            listener.enabled.push(Enabled {
                mechanism,
                acceptor,
                max_reauth_ms: own.max_reauth_ms,
                is_unsecured,
            });
        }
        Ok(listener)
    }

    fn plain(&mut self, context: &Context) -> Result<Arc<dyn Acceptor>, SetupFault> {
        context.require(Module::Plain)?;
        let users = PlainUsers::new(context.of(Module::Plain).flat_map(|entry| entry.with_prefix("user_")));
        if users.is_empty() {
            let source = context.source();
            self.warnings
                .push(format!("no user can log in with PLAIN: add user_NAME=\"PASSWORD\" to {source}"));
        }
        Ok(Arc::new(users))
    }

    fn oauth(
        &mut self,
        own: &MechanismSettings,
        context: &Context,
        provided: &mut SaslResources<'_>,
    ) -> Result<Arc<dyn Acceptor>, SetupFault> {
        let setting = &own.handler_setting;
        let signed = classes::full_name(SIGNED_VALIDATOR);
        if checks_signatures(own) {
            let mut key_source = |endpoint: KeyEndpoint| {
                if matches!(&endpoint.location, Location::Http(url) if !url.to_lowercase().starts_with("https:"))
                {
                    self.warnings.push(format!(
                        "{} is not HTTPS: keys can be forged on the way",
                        KeyEndpoint::SETTING
                    ));
                }
                (provided.key_source)(endpoint)
            };
            let validator = SignedValidator::new(&own.jwt, context, &mut key_source)?;
            for (claim, is_unchecked) in
                [("audience", own.jwt.audiences.is_empty()), ("issuer", own.jwt.issuer.is_none())]
            {
                self.warnings
                    .extend(is_unchecked.then(|| format!("OAUTHBEARER accepts tokens with any {claim}")));
            }
            return Ok(Arc::new(OAuthAcceptor(validator)));
        }
        // Kafka ignores the keys then, and accepts every client.
        if own.jwt.jwks_url.is_some() && !classes::names(own.handler.as_ref(), UNSECURED_VALIDATOR) {
            let cause =
                format!("it is not set, so tokens would not be checked with {}", KeyEndpoint::SETTING);
            let unsecured = classes::full_name(UNSECURED_VALIDATOR);
            let remedy = format!("set it to {signed}, or to {unsecured} to accept every client");
            return Err(SetupFault::new(setting, cause, remedy));
        }
        self.warnings.push(format!(
            "OAUTHBEARER accepts tokens without a signature, so any client can log in as any user: set {setting}={signed} \
             and {}",
            KeyEndpoint::SETTING
        ));
        Ok(Arc::new(OAuthAcceptor(UnsecuredValidator::new(context)?)))
    }

    /// Names of the mechanisms in the order in which Kafka sends them.
    pub fn mechanism_names(&self) -> Vec<String> {
        let mut names =
            Vec::from_iter(self.enabled.iter().map(|enabled| enabled.mechanism.name().to_owned()));
        klamm_java::hash_order(&mut names);
        names
    }

    /// Describes the listener for the log line at the start.
    pub fn describe(&self) -> String {
        let name = |enabled: &Enabled| match enabled.is_unsecured {
            true => format!("{} without signatures", enabled.mechanism),
            false => enabled.mechanism.to_string(),
        };
        format!("SASL ({})", Vec::from_iter(self.enabled.iter().map(name)).join(", "))
    }

    /// What an operator should know about these settings, one line each.
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// Maximum size of a frame before the authentication.
    pub fn frame_bytes_max(&self) -> usize {
        self.frame_bytes_max
    }

    pub(super) fn find(&self, name: &str) -> Option<&Enabled> {
        self.enabled.iter().find(|enabled| enabled.mechanism.name() == name)
    }
}

fn checks_signatures(settings: &MechanismSettings) -> bool {
    classes::names(settings.handler.as_ref(), SIGNED_VALIDATOR)
}

impl fmt::Debug for SaslListener {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.describe())
    }
}
