//! The messages of OAUTHBEARER. Kafka: `OAuthBearerSaslServer`, `OAuthBearerSaslClient`.
//!
//! ```text
//! client  n,,␁auth=Bearer <token>␁[name=value␁]␁
//! server  nothing, or an error in JSON
//! client  after an error: ␁
//! ```

use std::sync::Arc;

use klamm_config::sasl::Secret;

use crate::sasl::client::{ClientExchange, ClientFault, ClientStep};
use crate::sasl::gs2::{self, PLAIN_HEADER};
use crate::sasl::server::{
    Acceptor, Identity, QuotedText, Rejection, SaslContext, ServerExchange, ServerStep,
};

const SEPARATOR: char = '\u{1}';

/// Checks tokens.
pub trait Validator: Send + Sync + 'static {
    fn validate(&self, token: &str, now_ms: i64) -> Result<Valid, Invalid>;
}

pub struct Valid {
    pub user: String,
    pub expires_ms: i64,
}

pub struct Invalid {
    /// The reason, for the server's log.
    pub cause: String,
    /// The required scopes, if the token lacks one of them.
    pub required_scopes: Option<String>,
}

impl From<String> for Invalid {
    fn from(cause: String) -> Invalid {
        Invalid { cause, required_scopes: None }
    }
}

impl From<&str> for Invalid {
    fn from(cause: &str) -> Invalid {
        cause.to_owned().into()
    }
}

pub struct OAuthAcceptor<V>(pub V);

impl<V: Validator> Acceptor for OAuthAcceptor<V> {
    fn begin(self: Arc<Self>) -> Box<dyn ServerExchange> {
        Box::new(self)
    }
}

impl<V: Validator> ServerExchange for Arc<OAuthAcceptor<V>> {
    fn step(&mut self, message: &[u8], around: &mut SaslContext<'_>) -> Result<ServerStep, Rejection> {
        let Some((authorization_id, token)) = parse(message) else {
            return Err(Rejection::because("the first message of OAUTHBEARER is malformed"));
        };
        let Valid { user, expires_ms } = match self.0.validate(token, around.now_ms) {
            Ok(valid) => valid,
            Err(Invalid { cause, required_scopes }) => {
                let error = match required_scopes {
                    Some(scopes) => format!(r#"{{"status":"insufficient_scope", "scope":"{scopes}"}}"#),
                    None => r#"{"status":"invalid_token"}"#.to_owned(),
                };
                let rejection = Rejection::telling(&error, format!("invalid token: {cause}"));
                return Ok(ServerStep::Refusal(error.into_bytes(), rejection));
            }
        };
        if let Some(id) = authorization_id.filter(|id| *id != user) {
            // The message must fit into a string of the protocol.
            let [id, name] = [&id, &user].map(|text| text.chars().take(1_000).collect::<String>());
            let message = format!(
                "Authentication failed: Client requested an authorization id ({id}) that is different from the \
                 token's principal name ({name})"
            );
            return Err(Rejection::telling(
                message,
                format!("user {} asks to act as another user", QuotedText(&user)),
            ));
        }
        let identity = Identity { expires_ms: Some(expires_ms), ..Identity::user(user) };
        Ok(ServerStep::Done { last_token: Some(Vec::new()), identity })
    }
}

/// The authorization id and the token. Extensions are ignored, as by Kafka's validators.
fn parse(message: &[u8]) -> Option<(Option<String>, &str)> {
    let (header, rest) = gs2::split(str::from_utf8(message).ok()?)?;
    let pairs = rest.strip_prefix(SEPARATOR)?.strip_suffix(SEPARATOR)?.strip_suffix(SEPARATOR)?;
    let mut auth = None;
    for pair in pairs.split(SEPARATOR) {
        let (name, value) = pair.split_once('=').filter(|(name, value)| is_extension(name, value))?;
        if name == "auth" {
            auth = Some(value);
        }
    }
    let (scheme, token) = auth?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| (header.authorization_id, token.trim_start_matches(' ')))
}

pub fn is_extension(name: &str, value: &str) -> bool {
    let is_name = !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphabetic());
    is_name
        && !value.is_empty()
        && value.bytes().all(|byte| byte.is_ascii_graphic() || b" \t\r\n".contains(&byte))
}

pub enum OAuthClient {
    Start(Vec<u8>),
    TokenSent,
    /// The server has sent this error, and should now fail the request.
    Refused(String),
}

impl OAuthClient {
    pub fn new(token: &Secret, extensions: &[(String, Secret)]) -> OAuthClient {
        let pairs = extensions.iter().map(|(name, value)| format!("{name}={}{SEPARATOR}", value.expose()));
        let token = token.expose();
        let pairs = pairs.collect::<String>();
        let message = format!("{PLAIN_HEADER}{SEPARATOR}auth=Bearer {token}{SEPARATOR}{pairs}{SEPARATOR}");
        OAuthClient::Start(message.into_bytes())
    }
}

impl ClientExchange for OAuthClient {
    fn step(&mut self, from_server: &[u8]) -> Result<ClientStep, ClientFault> {
        match std::mem::replace(self, OAuthClient::TokenSent) {
            OAuthClient::Start(message) => Ok(ClientStep::Send(message)),
            OAuthClient::TokenSent if from_server.is_empty() => Ok(ClientStep::Done),
            OAuthClient::TokenSent => {
                *self = OAuthClient::Refused(String::from_utf8_lossy(from_server).into_owned());
                Ok(ClientStep::Send(SEPARATOR.to_string().into_bytes()))
            }
            OAuthClient::Refused(error) => Err(ClientFault::Refused { error }),
        }
    }
}
