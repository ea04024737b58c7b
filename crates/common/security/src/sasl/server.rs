//! What the server sides of all mechanisms have in common.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use klamm_base::rng::Rng;
use klamm_base::text::Quoted;
use klamm_config::sasl::Secret;

use super::hash::Hash;

/// Maximum number of characters of a client's text in a log line.
const SHOWN_MAX: usize = 200;

/// One mechanism of one listener.
pub trait Acceptor: Send + Sync {
    fn begin(self: Arc<Self>) -> Box<dyn ServerExchange>;
}

/// One authentication of a client. It is dropped after [`ServerStep::Done`] and after a rejection.
pub trait ServerExchange: Send {
    /// Takes the client's next token.
    ///
    /// # Errors
    /// The client is not authenticated, and the connection must be closed.
    fn step(&mut self, token: &[u8], around: &mut SaslContext<'_>) -> Result<ServerStep, Rejection>;
}

/// What a step depends on besides the token.
pub struct SaslContext<'a> {
    /// Milliseconds since 1970.
    pub now_ms: i64,
    pub rng: &'a mut dyn Rng,
    pub accounts: &'a dyn Accounts,
}

/// The users and delegation tokens of the cluster.
pub trait Accounts {
    fn user(&self, hash: Hash, name: &str) -> Option<ScramCredential>;

    /// The credential of some user, always the same one. Unknown users get a salt and iterations that look like these.
    fn any_user(&self, hash: Hash) -> Option<ScramCredential>;

    fn token(&self, token_id: &str) -> Option<TokenLogin>;

    /// Bytes from which the salts of unknown users are derived, together with the secret key of [`Accounts::any_user`]: the
    /// same on all nodes and after a restart, as real salts are.
    fn salt_key(&self) -> &[u8];
}

/// What the server knows of a password.
#[derive(Clone)]
pub struct ScramCredential {
    pub salt: Bytes,
    pub iterations: i32,
    pub stored_key: Bytes,
    pub server_key: Bytes,
}

/// What a login with a delegation token needs.
#[derive(Clone, Debug)]
pub struct TokenLogin {
    pub owner_name: String,
    /// The HMAC of the token in base64.
    pub password: Secret,
    pub expiry_ms: i64,
}

#[derive(Debug, PartialEq, Eq)]
pub enum ServerStep {
    /// Send this token; the client sends another one.
    Challenge(Vec<u8>),
    /// Send this token, which tells the client that it is rejected. Its next token gets the rejection.
    Refusal(Vec<u8>, Rejection),
    /// The client is authenticated.
    Done { last_token: Option<Vec<u8>>, identity: Identity },
}

/// The identity of an authenticated client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// Name of the principal, whose type is `User`.
    pub name: String,
    /// Set if the client has used a delegation token of this user.
    pub token_id: Option<String>,
    /// When the credential expires, in milliseconds since 1970.
    pub expires_ms: Option<i64>,
}

impl Identity {
    /// A user whose credential does not expire.
    pub fn user(name: impl Into<String>) -> Identity {
        Identity { name: name.into(), token_id: None, expires_ms: None }
    }
}

/// Why a client is not authenticated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rejection {
    /// Kafka's message for the client; `None` for the general one about invalid credentials.
    pub message: Option<String>,
    /// The reason for the log, which may tell more than the client learns. It has no secrets or control characters.
    pub cause: String,
    /// The name that the client has given, if the exchange has got so far.
    pub user: Option<String>,
}

impl Rejection {
    /// The client learns only that its credentials are invalid.
    pub fn because(cause: impl Into<String>) -> Rejection {
        Rejection { message: None, cause: cause.into(), user: None }
    }

    pub fn telling(message: impl Into<String>, cause: impl Into<String>) -> Rejection {
        Rejection { message: Some(message.into()), cause: cause.into(), user: None }
    }

    pub(super) fn of_user(self, user: &str) -> Rejection {
        Rejection { user: Some(user.to_owned()), ..self }
    }

    /// PLAIN and SCRAM do not let one user act as another.
    pub(super) fn other_authorization_id(user: &str) -> Rejection {
        Rejection::telling(
            "Authentication failed: Client requested an authorization id that is different from username",
            format!("user {} asks to act as another user", QuotedText(user)),
        )
        .of_user(user)
    }
}

/// A client's text in a log line: quoted, escaped and of limited length.
pub(super) struct QuotedText<'a>(pub &'a str);

impl fmt::Display for QuotedText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0.char_indices().nth(SHOWN_MAX) {
            Some((end, _)) => write!(f, "{}...", Quoted(&self.0[..end])),
            None => write!(f, "{}", Quoted(self.0)),
        }
    }
}
