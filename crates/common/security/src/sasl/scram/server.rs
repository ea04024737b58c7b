//! The server side of SCRAM. Kafka: `ScramSaslServer`.
//!
//! | State | Receives | Sends |
//! |---|---|---|
//! | no challenge | client-first | server-first |
//! | challenge sent | client-final | server-final |

use std::sync::Arc;

use klamm_base::base64;
use subtle::ConstantTimeEq;

use super::credentials::{Credentials, Found};
use super::messages::{ClientFinal, ClientFirst, new_nonce, xor};
use crate::sasl::gs2::PLAIN_HEADER;
use crate::sasl::hash::Hash;
use crate::sasl::server::{Acceptor, QuotedText, Rejection, SaslContext, ServerExchange, ServerStep};

pub struct ScramAcceptor {
    hash: Hash,
    credentials: Credentials,
}

impl ScramAcceptor {
    pub fn new(hash: Hash) -> ScramAcceptor {
        ScramAcceptor { hash, credentials: Credentials::new(hash) }
    }

    fn find(&self, name: &str, is_token: bool, around: &SaslContext<'_>) -> Found {
        match is_token {
            true => self.credentials.of_token(name, around),
            false => self.credentials.of_user(name, around),
        }
    }
}

impl Acceptor for ScramAcceptor {
    fn begin(self: Arc<Self>) -> Box<dyn ServerExchange> {
        Box::new(ScramServer { acceptor: self, challenge: None })
    }
}

struct ScramServer {
    acceptor: Arc<ScramAcceptor>,
    challenge: Option<Challenge>,
}

/// What the server remembers of the first two tokens.
struct Challenge {
    name: String,
    is_token: bool,
    header: String,
    /// The client's nonce, followed by the server's.
    nonce: String,
    /// The beginning of the signed text.
    signed: String,
}

impl ScramServer {
    fn challenge(&mut self, token: &[u8], around: &mut SaslContext<'_>) -> Result<ServerStep, Rejection> {
        let Some(ClientFirst { header, bare, user, nonce, is_token }) = ClientFirst::parse(token) else {
            return Err(Rejection::because("the first message of SCRAM is malformed"));
        };
        if header.authorization_id.is_some_and(|id| id != user) {
            return Err(Rejection::other_authorization_id(&user));
        }
        let credential = self.acceptor.find(&user, is_token, around).credential;
        let nonce = format!("{nonce}{}", new_nonce(around.rng));
        let first = format!("r={nonce},s={},i={}", base64::encode(&credential.salt), credential.iterations);
        let header = header.text.to_owned();
        let signed = format!("{bare},{first}");
        self.challenge = Some(Challenge { name: user, is_token, header, nonce, signed });
        Ok(ServerStep::Challenge(first.into_bytes()))
    }

    fn verify(
        &self,
        sent: Challenge,
        token: &[u8],
        around: &SaslContext<'_>,
    ) -> Result<ServerStep, Rejection> {
        let Some(last) = ClientFinal::parse(token) else {
            return Err(Rejection::because("the final message of SCRAM is malformed"));
        };
        if last.nonce != sent.nonce {
            return Err(Rejection::because(
                "the final message of SCRAM has a wrong nonce, as from librdkafka before 2.6.1",
            ));
        }
        // Some clients leave out their authorization id here, which is the user's name anyway.
        if ![sent.header.as_bytes(), PLAIN_HEADER.as_bytes()].contains(&&last.channel_binding[..]) {
            return Err(Rejection::because("the final message of SCRAM has a wrong channel binding"));
        }
        // Looked up again, so that a client cannot keep a deleted credential by delaying its proof.
        let Found { credential, identity } = self.acceptor.find(&sent.name, sent.is_token, around);
        let hash = self.acceptor.hash;
        let signed = format!("{},{}", sent.signed, last.without_proof);
        let signature = hash.hmac(&credential.stored_key, signed.as_bytes());
        let is_equal = hash.digest(&xor(&last.proof, &signature)).ct_eq(&credential.stored_key);
        let identity = identity.map_err(|cause| Rejection::because(cause).of_user(&sent.name))?;
        if !bool::from(is_equal) || last.proof.len() != signature.len() {
            let what = if sent.is_token { "HMAC of delegation token" } else { "password of user" };
            return Err(
                Rejection::because(format!("wrong {what} {}", QuotedText(&sent.name))).of_user(&sent.name)
            );
        }
        let server_signature = base64::encode(&hash.hmac(&credential.server_key, signed.as_bytes()));
        Ok(ServerStep::Done { last_token: Some(format!("v={server_signature}").into_bytes()), identity })
    }
}

impl ServerExchange for ScramServer {
    fn step(&mut self, token: &[u8], around: &mut SaslContext<'_>) -> Result<ServerStep, Rejection> {
        match self.challenge.take() {
            None => self.challenge(token, around),
            Some(sent) => self.verify(sent, token, around),
        }
    }
}
