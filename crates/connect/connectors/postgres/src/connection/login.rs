//! The responses to a server's requests for a password. SCRAM is that of RFC 7677, without channel binding.
//!
//! | State | Request | Response | Next state |
//! |---|---|---|---|
//! | `Open` | success | | `Done` |
//! | `Open` | password, MD5 | the password or its digest | `Open` |
//! | `Open` | SASL | client-first | `FirstSent` |
//! | `FirstSent` | server-first | client-final | `ProofSent` |
//! | `ProofSent` | server-final | | `Open` |

use std::sync::Arc;

use fallible_iterator::FallibleIterator;
use klamm_base::base64;
use klamm_config::sasl::Secret;
use klamm_security::sasl::scram::{Hash, ScramLogin};
use klamm_security::sasl::{ClientExchange, ClientFault, ClientStep};
use postgres_protocol::authentication::md5_hash;
use postgres_protocol::authentication::sasl::SCRAM_SHA_256;
use postgres_protocol::message::backend::{AuthenticationSaslBody, Message};
use postgres_protocol::message::frontend;
use ring::rand::{SecureRandom, SystemRandom};

use super::error::Error;
use super::frames::{Output, without_zero};
use super::options::Options;
use super::saslprep;

/// Maximum number of iterations of SCRAM, which bounds the time that the hash blocks its thread.
const ITERATIONS_MAX: i32 = 1_000_000;

pub struct Login<'a> {
    options: &'a Options,
    state: State,
}

enum State {
    Open,
    FirstSent(Box<dyn ClientExchange>),
    ProofSent(Box<dyn ClientExchange>),
    Done,
}

impl<'a> Login<'a> {
    pub fn new(options: &'a Options) -> Login<'a> {
        Login { options, state: State::Open }
    }

    pub fn is_done(&self) -> bool {
        matches!(self.state, State::Done)
    }

    /// Handles an `Authentication` message, and queues the response.
    pub fn step(&mut self, request: Message, output: &mut Output) -> Result<(), Error> {
        match (std::mem::replace(&mut self.state, State::Open), request) {
            (State::Open, Message::AuthenticationOk) => self.state = State::Done,
            (State::Open, Message::AuthenticationCleartextPassword) => {
                let password = self.password()?;
                output.push(|out| frontend::password_message(password.as_bytes(), out))?;
            }
            (State::Open, Message::AuthenticationMd5Password(body)) => {
                let digest = md5_hash(self.options.user.as_bytes(), self.password()?.as_bytes(), body.salt());
                output.push(|out| frontend::password_message(digest.as_bytes(), out))?;
            }
            (State::Open, Message::AuthenticationSasl(body)) if offers_scram(&body) => {
                let mut scram = begin_scram(self.password()?)?;
                let token = next_token(&mut *scram, b"")?;
                output.push(|out| frontend::sasl_initial_response(SCRAM_SHA_256, &token, out))?;
                self.state = State::FirstSent(scram);
            }
            (State::Open, _) => {
                return Err(Error::Invalid(
                    "PostgreSQL asks for a kind of login that is not supported; choose scram-sha-256, md5, password \
                     or cert in pg_hba.conf"
                        .to_owned(),
                ));
            }
            (State::FirstSent(mut scram), Message::AuthenticationSaslContinue(body)) => {
                let token = next_token(&mut *scram, body.data())?;
                output.push(|out| frontend::sasl_response(&token, out))?;
                self.state = State::ProofSent(scram);
            }
            (State::ProofSent(mut scram), Message::AuthenticationSaslFinal(body)) => {
                scram.step(body.data()).map_err(|_| unproven())?;
            }
            // A server that has begun SCRAM must finish it. Otherwise anyone could pretend to be the server.
            _ => return Err(unproven()),
        }
        Ok(())
    }

    fn password(&self) -> Result<&'a str, Error> {
        let user = &self.options.user;
        let missing =
            || Error::Invalid(format!("PostgreSQL asks for the password of {user}, but none is set"));
        without_zero(self.options.password.as_ref().ok_or_else(missing)?.expose())
    }
}

fn offers_scram(request: &AuthenticationSaslBody) -> bool {
    request.mechanisms().any(|name| Ok(name == SCRAM_SHA_256)).unwrap_or(false)
}

/// Uses the SCRAM client of Kafka's logins, because that of `postgres-protocol` refuses more than 100,000 iterations.
fn begin_scram(password: &str) -> Result<Box<dyn ClientExchange>, Error> {
    let password = saslprep::prepare(password);
    let mut nonce = [0; 18];
    let no_nonce = |_| Error::Invalid("the system has no random numbers".to_owned());
    SystemRandom::new().fill(&mut nonce).map_err(no_nonce)?;
    // The user is empty, because the server takes it from the startup message.
    let login = ScramLogin::new(Hash::Sha256, "", Secret::new(&*password), false);
    Ok(Arc::new(login.with_iterations(1..=ITERATIONS_MAX)).begin_with_nonce(base64::encode(&nonce)))
}

fn next_token(scram: &mut dyn ClientExchange, challenge: &[u8]) -> Result<Vec<u8>, Error> {
    let cause = match scram.step(challenge) {
        Ok(ClientStep::Send(token)) => return Ok(token),
        Ok(ClientStep::Done) => return Err(unproven()),
        Err(ClientFault::Iterations { count }) => format!(
            "the server asks for {count} iterations; set scram_iterations to at most {ITERATIONS_MAX}, and then \
             set the password again"
        ),
        Err(fault) => fault.to_string(),
    };
    Err(Error::Invalid(format!("the login with SCRAM has failed: {cause}")))
}

fn unproven() -> Error {
    Error::violation("no valid proof that it knows the password")
}

#[cfg(test)]
mod tests {
    use klamm_config::tls::Password;

    use super::*;
    use crate::connection::frames::parsed;

    /// In the requests, NONCE stands for that of the client.
    fn run(requests: &[&str]) -> Result<(), Error> {
        let options = Options { password: Some(Password::new("pencil")), ..Options::new("", 0, "user", "") };
        let (mut login, mut output) = (Login::new(&options), Output::default());
        for request in requests {
            let sent = String::from_utf8_lossy(&output.bytes).into_owned();
            let nonce = sent.split_once(",r=").map_or("", |(_, nonce)| nonce);
            login.step(parsed(b'R', request.replace("NONCE", nonce).as_bytes()), &mut output)?;
        }
        Ok(())
    }

    #[test]
    fn a_server_that_begins_scram_must_prove_that_it_knows_the_password() {
        let (offer, first) = ("\0\0\0\x0aSCRAM-SHA-256\0\0", "\0\0\0\x0br=NONCEx,s=c2FsdA==,i=2");
        assert_eq!(run(&[offer, first]), Ok(()));
        assert_eq!(run(&[offer, "\0\0\0\0"]), Err(unproven()));
        assert_eq!(run(&[offer, first, "\0\0\0\0"]), Err(unproven()));
        assert_eq!(run(&[offer, first, "\0\0\0\x0cv=c2FsdA=="]), Err(unproven()));
        for challenge in ["\0\0\0\x0br=other,s=c2FsdA==,i=2", "\0\0\0\x0br=NONCEx,s=c2FsdA==,i=1000001"] {
            assert!(run(&[offer, challenge]).unwrap_err().to_string().contains("SCRAM has failed"));
        }
    }

    #[test]
    fn a_password_may_have_more_than_100_000_iterations() {
        assert_eq!(run(&["\0\0\0\x0aSCRAM-SHA-256\0\0", "\0\0\0\x0br=NONCEx,s=c2FsdA==,i=100001"]), Ok(()));
    }

    #[test]
    fn other_mechanisms_are_refused() {
        for request in ["\0\0\0\x07", "\0\0\0\x0aOAUTHBEARER\0\0"] {
            assert!(run(&[request]).unwrap_err().to_string().contains("pg_hba.conf"));
        }
    }
}
