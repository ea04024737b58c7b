//! PLAIN (RFC 4616): one token with authorization id, user and password. Kafka: `PlainSaslServer`.

use std::collections::HashMap;
use std::sync::Arc;

use klamm_config::sasl::Secret;
use subtle::ConstantTimeEq;

use super::client::{ClientExchange, ClientFault, ClientStep};
use super::hash::sha256;
use super::server::{Acceptor, Identity, QuotedText, Rejection, SaslContext, ServerExchange, ServerStep};

/// The users of a listener. Hashes of the passwords are compared, so that the time does not depend on their lengths.
pub struct PlainUsers(HashMap<String, [u8; 32]>);

impl PlainUsers {
    /// If a user has several passwords, the first counts.
    pub fn new<'a>(users: impl Iterator<Item = (&'a str, &'a Secret)>) -> PlainUsers {
        let mut hashes = HashMap::new();
        for (name, password) in users {
            hashes.entry(name.to_owned()).or_insert_with(|| sha256(password.expose().as_bytes()));
        }
        PlainUsers(hashes)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn check(&self, user: &str, password: &[u8]) -> Result<(), Rejection> {
        let expected = self.0.get(user);
        let is_equal = sha256(password).ct_eq(expected.unwrap_or(&[0; 32]));
        let cause = match expected {
            Some(_) if is_equal.into() => return Ok(()),
            Some(_) => "wrong password of",
            None => "unknown",
        };
        let message = "Authentication failed: Invalid username or password";
        Err(Rejection::telling(message, format!("{cause} user {}", QuotedText(user))).of_user(user))
    }
}

impl Acceptor for PlainUsers {
    fn begin(self: Arc<Self>) -> Box<dyn ServerExchange> {
        Box::new(self)
    }
}

impl ServerExchange for Arc<PlainUsers> {
    fn step(&mut self, token: &[u8], _: &mut SaslContext<'_>) -> Result<ServerStep, Rejection> {
        // Kafka's message counts up to four parts.
        let parts: Vec<&[u8]> = token.split(|byte| *byte == 0).take(4).collect();
        let [authorization_id, user, password] = parts[..] else {
            let message = format!("Invalid SASL/PLAIN response: expected 3 tokens, got {}", parts.len());
            return Err(Rejection::telling(message, "the token does not have three parts"));
        };
        for (part, what) in [(user, "username"), (password, "password")] {
            if part.is_empty() {
                let message = format!("Authentication failed: {what} not specified");
                return Err(Rejection::telling(message, format!("the {what} is empty")));
            }
        }
        let name = String::from_utf8_lossy(user);
        self.check(&name, password)?;
        if !authorization_id.is_empty() && authorization_id != user {
            return Err(Rejection::other_authorization_id(&name));
        }
        Ok(ServerStep::Done { last_token: Some(Vec::new()), identity: Identity::user(name) })
    }
}

/// The token, until it is sent.
pub struct PlainClient(Option<Vec<u8>>);

impl PlainClient {
    pub fn new(user: &str, password: &Secret) -> PlainClient {
        PlainClient(Some(format!("\0{user}\0{}", password.expose()).into_bytes()))
    }
}

impl ClientExchange for PlainClient {
    fn step(&mut self, _: &[u8]) -> Result<ClientStep, ClientFault> {
        Ok(self.0.take().map_or(ClientStep::Done, ClientStep::Send))
    }
}
