//! The server side of GSSAPI. It reads the keytab and the replay cache, and never asks the KDC.
//!
//! | State | Receives | Sends | Next state |
//! |---|---|---|---|
//! | `Accepting` | the ticket | its proof, or at once its offer if the client wants no proof | `Established`, `Offered` |
//! | `Established` | an empty token | its offer | `Offered` |
//! | `Offered` | the client's choice | | |

use std::sync::Arc;

use klamm_security::sasl::kerberos::NameRules;
use klamm_security::sasl::{Acceptor, Identity, Rejection, SaslContext, ServerExchange, ServerStep};

use crate::ffi::{Context, Credential, NO_LAYER};

pub struct Service {
    pub credential: Credential,
    pub rules: NameRules,
    pub default_realm: String,
}

impl Acceptor for Service {
    fn begin(self: Arc<Self>) -> Box<dyn ServerExchange> {
        Box::new(Exchange { service: self, context: Context::new(), state: State::Accepting })
    }
}

struct Exchange {
    service: Arc<Service>,
    context: Context,
    state: State,
}

enum State {
    Accepting,
    Established { principal: String },
    Offered { principal: String },
}

impl Exchange {
    fn accept(&mut self, token: &[u8]) -> Result<Vec<u8>, String> {
        if token.is_empty() {
            return Err("the first token is empty".into());
        }
        let (proof, client) = self.context.accept(&self.service.credential, token)?;
        let principal =
            client.ok_or("the client needs further steps, which Kerberos does not have")?.text()?;
        if proof.is_empty() {
            return self.offer(principal);
        }
        self.state = State::Established { principal };
        Ok(proof)
    }

    fn offer(&mut self, principal: String) -> Result<Vec<u8>, String> {
        self.state = State::Offered { principal };
        self.context.wrap(&NO_LAYER)
    }

    /// As in Kafka, the authorization id after the choice is ignored: a client acts as its own principal.
    fn finish(&mut self, principal: &str, token: &[u8]) -> Result<ServerStep, Rejection> {
        let choice = self.context.unwrapped(token).map_err(Rejection::because)?;
        if choice.len() < NO_LAYER.len() || choice[0] & NO_LAYER[0] == 0 {
            return Err(Rejection::because(
                "the client requires a security layer of GSSAPI; use SASL_SSL instead",
            ));
        }
        let user = self.service.rules.user(principal, &self.service.default_realm)?;
        Ok(ServerStep::Done { last_token: None, identity: Identity::user(user) })
    }
}

impl ServerExchange for Exchange {
    fn step(&mut self, token: &[u8], _: &mut SaslContext<'_>) -> Result<ServerStep, Rejection> {
        let challenge = match std::mem::replace(&mut self.state, State::Accepting) {
            State::Accepting => self.accept(token),
            State::Established { principal } => self.offer(principal),
            State::Offered { principal } => return self.finish(&principal, token),
        };
        challenge.map(ServerStep::Challenge).map_err(Rejection::because)
    }
}
