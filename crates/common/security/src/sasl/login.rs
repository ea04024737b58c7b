//! From the settings of a client to its mechanism and credentials. Kafka: `LoginManager`.

use std::sync::Arc;

use klamm_base::rng::Rng;
use klamm_config::sasl::{LoginSettings, Secret};

use super::classes;
use super::client::{ClientExchange, ClientFault};
use super::fault::SetupFault;
use super::hash::Hash;
use super::jaas::{Context, LoginFile, Module};
use super::kerberos::{self, Initiator, Kerberos, KerberosLogin};
use super::mechanism::Mechanism;
use super::oauth::{BearerToken, OAuthClient, OAuthLogin, TokenSource};
use super::plain::PlainClient;
use super::scram::ScramLogin;

/// How a client authenticates itself. Clones share what was computed from the password.
#[derive(Clone, Debug)]
pub struct Login(Credentials);

#[derive(Clone, Debug)]
enum Credentials {
    Plain { user: String, password: Secret },
    Scram(Arc<ScramLogin>),
    OAuth(Arc<OAuthLogin>),
    Bearer(Secret),
    Kerberos(Arc<dyn Initiator>),
}

/// What an authentication needs besides the login.
pub struct Beginning<'a> {
    /// Host of the server, which is a part of its name in Kerberos.
    pub host: &'a str,
    /// The token from [`Login::token_source`], if there is one.
    pub token: Option<&'a BearerToken>,
    /// Must not be predictable.
    pub rng: &'a mut dyn Rng,
}

impl Login {
    /// A login with any mechanism but GSSAPI.
    ///
    /// # Errors
    /// The settings cannot be honoured.
    pub fn new(settings: &LoginSettings, file: Option<&LoginFile>) -> Result<Login, SetupFault> {
        Login::with_kerberos(settings, file, None)
    }

    /// Like [`Login::new`], and also supports GSSAPI if there is a library.
    ///
    /// # Errors
    /// The settings cannot be honoured.
    pub fn with_kerberos(
        settings: &LoginSettings,
        file: Option<&LoginFile>,
        library: Option<&dyn Kerberos>,
    ) -> Result<Login, SetupFault> {
        let setting = match &settings.listener {
            Some(_) => "sasl.mechanism.inter.broker.protocol or sasl.mechanism.controller.protocol",
            None => "sasl.mechanism",
        };
        let mechanism = kerberos::available(&settings.mechanism, setting, library)?;
        classes::check_login(settings, mechanism)?;
        let context = Context::find(settings, file)?;
        Ok(Login(match (mechanism, library) {
            (Mechanism::Plain, _) => {
                let (user, password, _) = password(&context, [Module::Plain, Module::Scram])?;
                Credentials::Plain { user: user.to_owned(), password }
            }
            (Mechanism::Scram(hash), _) => {
                let (user, password, is_token) = password(&context, [Module::Scram, Module::Plain])?;
                Credentials::Scram(Arc::new(ScramLogin::new(hash, user, password, is_token)))
            }
            (Mechanism::OAuthBearer, _) => Credentials::OAuth(Arc::new(OAuthLogin::new(settings, &context)?)),
            (Mechanism::Gssapi, Some(library)) => {
                Credentials::Kerberos(library.initiator(KerberosLogin::new(settings, &context)?)?)
            }
            (Mechanism::Gssapi, None) => return Err(kerberos::not_built(setting)),
        }))
    }

    pub fn plain(user: &str, password: &str) -> Login {
        Login(Credentials::Plain { user: user.to_owned(), password: Secret::new(password) })
    }

    pub fn scram(hash: Hash, user: &str, password: &str) -> Login {
        Login(Credentials::Scram(Arc::new(ScramLogin::new(hash, user, Secret::new(password), false))))
    }

    /// A login with OAUTHBEARER and a token that is never renewed.
    pub fn bearer(token: &str) -> Login {
        Login(Credentials::Bearer(Secret::new(token)))
    }

    /// A login with a delegation token; `hmac` is in base64.
    pub fn delegation_token(hash: Hash, token_id: &str, hmac: &str) -> Login {
        Login(Credentials::Scram(Arc::new(ScramLogin::new(hash, token_id, Secret::new(hmac), true))))
    }

    pub fn mechanism(&self) -> Mechanism {
        match &self.0 {
            Credentials::Plain { .. } => Mechanism::Plain,
            Credentials::Scram(login) => Mechanism::Scram(login.hash()),
            Credentials::OAuth(_) | Credentials::Bearer(_) => Mechanism::OAuthBearer,
            Credentials::Kerberos(_) => Mechanism::Gssapi,
        }
    }

    /// Where the token of OAUTHBEARER comes from; `None` for other mechanisms.
    pub fn token_source(&self) -> Option<&TokenSource> {
        match &self.0 {
            Credentials::OAuth(login) => Some(&login.source),
            _ => None,
        }
    }

    /// When a token that was obtained at `now_ms` should be replaced, in milliseconds since 1970.
    pub fn refresh_at_ms(&self, token: &BearerToken, now_ms: i64) -> i64 {
        match &self.0 {
            Credentials::OAuth(login) => login.refresh_at_ms(token, now_ms),
            _ => token.expires_ms,
        }
    }

    /// Whether [`Login::begin`] and the steps of the exchange may wait for the network.
    pub fn blocks(&self) -> bool {
        matches!(self.0, Credentials::Kerberos(_))
    }

    /// Begins an authentication.
    ///
    /// # Errors
    /// The token is missing, or Kerberos has no credentials.
    pub fn begin(&self, beginning: Beginning<'_>) -> Result<Box<dyn ClientExchange>, ClientFault> {
        match &self.0 {
            Credentials::Plain { user, password } => Ok(Box::new(PlainClient::new(user, password))),
            Credentials::Scram(login) => Ok(login.clone().begin(beginning.rng)),
            Credentials::OAuth(login) => Ok(login.begin(beginning.token.ok_or(ClientFault::NoToken)?)),
            Credentials::Bearer(token) => Ok(Box::new(OAuthClient::new(token, &[]))),
            Credentials::Kerberos(initiator) => initiator.begin(beginning.host),
        }
    }
}

/// User, password, and whether they are a delegation token. As in Kafka, PLAIN and SCRAM also take them from each other's
/// login module.
fn password(context: &Context, modules: [Module; 2]) -> Result<(&str, Secret, bool), SetupFault> {
    let mut entries = modules.into_iter().flat_map(|module| context.of(module));
    let entry = match entries.find(|entry| entry.option("username").is_some()) {
        Some(entry) => entry,
        None => context.require(modules[0])?,
    };
    let option = |name: &str| {
        let missing =
            || context.fault(format!("the option {name} is missing or empty"), format!("add {name}=\"...\""));
        entry.option(name).filter(|value| !value.is_empty()).ok_or_else(missing)
    };
    let is_token = entry.option("tokenauth").is_some_and(|value| value.eq_ignore_ascii_case("true"));
    Ok((option("username")?, Secret::new(option("password")?), is_token))
}
