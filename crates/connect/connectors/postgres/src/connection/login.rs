//! The responses to a server's requests for a password. SCRAM is that of RFC 7677, without channel binding.
//!
//! | State | Request | Response | Next state |
//! |---|---|---|---|
//! | `Open` | 0: success | | |
//! | `Open` | 3: password, 5: MD5 | the password or its digest | `Open` |
//! | `Open` | 10: SASL | client-first | `FirstSent` |
//! | `FirstSent` | 11: server-first | client-final | `ProofSent` |
//! | `ProofSent` | 12: server-final | | `Open` |

use bytes::Buf;
use klamm_base::base64;
use klamm_security::md5::md5;
use klamm_security::sasl::scram::Hash;
use ring::{digest, hmac};

use super::error::Error;
use super::frames::without_zero;
use super::options::Options;

const MECHANISM: &[u8] = b"SCRAM-SHA-256";
/// Maximum number of iterations, which bounds the time that the hash blocks its thread.
const ITERATIONS_MAX: i32 = 1_000_000;

pub struct Login<'a> {
    options: &'a Options,
    nonce: String,
    state: State,
}

enum State {
    Open,
    FirstSent,
    ProofSent { server_key: hmac::Key, signed: String },
}

#[derive(Debug, PartialEq, Eq)]
pub enum Step {
    Send(Vec<u8>),
    Wait,
    Done,
}

impl<'a> Login<'a> {
    pub fn new(options: &'a Options, nonce: String) -> Login<'a> {
        Login { options, nonce, state: State::Open }
    }

    /// Handles the body of an `Authentication` message.
    pub fn step(&mut self, mut request: &[u8]) -> Result<Step, Error> {
        let code = request.try_get_u32().map_err(|_| malformed())?;
        match (std::mem::replace(&mut self.state, State::Open), code) {
            (State::Open, 0) => Ok(Step::Done),
            (State::Open, 3) => Ok(Step::Send([self.password()?, b"\0"].concat())),
            (State::Open, 5) => self.digest(request),
            (State::Open, 10) if request.split(|byte| *byte == 0).any(|name| name == MECHANISM) => {
                self.first()
            }
            (State::Open, _) => Err(Error::Invalid(format!(
                "PostgreSQL asks for a kind of login that is not supported (request {code}); choose scram-sha-256, \
                 md5, password or cert in pg_hba.conf"
            ))),
            (State::FirstSent, 11) => self.prove(str::from_utf8(request).map_err(|_| malformed())?),
            (State::ProofSent { server_key, signed }, 12) => verify(&server_key, &signed, request),
            _ => Err(unproven()),
        }
    }

    fn password(&self) -> Result<&'a [u8], Error> {
        let user = &self.options.user;
        let missing =
            || Error::Invalid(format!("PostgreSQL asks for the password of {user}, but none is set"));
        without_zero(self.options.password.as_ref().ok_or_else(missing)?.expose())
    }

    fn digest(&self, salt: &[u8]) -> Result<Step, Error> {
        let stored = format!("{:032x}", md5(&[self.password()?, self.options.user.as_bytes()].concat()));
        Ok(Step::Send(format!("md5{:032x}\0", md5(&[stored.as_bytes(), salt].concat())).into_bytes()))
    }

    /// The user is empty, because the server takes it from the startup message.
    fn first(&mut self) -> Result<Step, Error> {
        self.password()?;
        let token = format!("n,,n=,r={}", self.nonce);
        self.state = State::FirstSent;
        Ok(Step::Send([MECHANISM, b"\0", &(token.len() as u32).to_be_bytes(), token.as_bytes()].concat()))
    }

    fn prove(&mut self, server_first: &str) -> Result<Step, Error> {
        let (nonce, salt, iterations) = self.parse(server_first).ok_or_else(malformed)?;
        let salted = key(&Hash::Sha256.salted_password(self.password()?, &salt, iterations));
        let signed = format!("n=,r={},{server_first},c=biws,r={nonce}", self.nonce);
        let client_key = hmac::sign(&salted, b"Client Key");
        let stored_key = key(digest::digest(&digest::SHA256, client_key.as_ref()).as_ref());
        let signature = hmac::sign(&stored_key, signed.as_bytes());
        let proof: Vec<u8> = client_key.as_ref().iter().zip(signature.as_ref()).map(|(a, b)| a ^ b).collect();
        self.state =
            State::ProofSent { server_key: key(hmac::sign(&salted, b"Server Key").as_ref()), signed };
        Ok(Step::Send(format!("c=biws,r={nonce},p={}", base64::encode(&proof)).into_bytes()))
    }

    fn parse<'t>(&self, server_first: &'t str) -> Option<(&'t str, Vec<u8>, i32)> {
        let mut parts = server_first.split(',');
        let nonce = parts.next()?.strip_prefix("r=").filter(|nonce| nonce.starts_with(&self.nonce))?;
        let salt = base64::decode(parts.next()?.strip_prefix("s=")?)?;
        let iterations = parts.next()?.strip_prefix("i=")?.parse().ok()?;
        (1..=ITERATIONS_MAX).contains(&iterations).then_some((nonce, salt, iterations))
    }
}

fn verify(server_key: &hmac::Key, signed: &str, server_final: &[u8]) -> Result<Step, Error> {
    let text = str::from_utf8(server_final).ok().and_then(|text| text.strip_prefix("v="));
    let signature = text.and_then(base64::decode).ok_or_else(malformed)?;
    hmac::verify(server_key, signed.as_bytes(), &signature).map(|()| Step::Wait).map_err(|_| unproven())
}

fn key(bytes: &[u8]) -> hmac::Key {
    hmac::Key::new(hmac::HMAC_SHA256, bytes)
}

fn malformed() -> Error {
    Error::violation("a malformed request for the login, or one with more than a million iterations")
}

fn unproven() -> Error {
    Error::violation("no valid proof that it knows the password")
}

#[cfg(test)]
mod tests {
    use klamm_config::settings::security::tls::Password;

    use super::*;

    fn run(requests: &[&[u8]]) -> Result<Step, Error> {
        let options = Options { password: Some(Password::new("pencil")), ..Options::new("", 0, "user", "") };
        let mut login = Login::new(&options, "abc".to_owned());
        requests.iter().try_fold(Step::Wait, |_, request| login.step(request))
    }

    #[test]
    fn a_server_that_begins_scram_must_prove_that_it_knows_the_password() {
        let (offer, first) = (b"\0\0\0\x0aSCRAM-SHA-256\0\0", b"\0\0\0\x0br=abcd,s=c2FsdA==,i=2");
        assert!(matches!(run(&[offer, first]), Ok(Step::Send(_))));
        assert_eq!(run(&[offer, b"\0\0\0\0"]), Err(unproven()));
        assert_eq!(run(&[offer, first, b"\0\0\0\0"]), Err(unproven()));
        assert_eq!(run(&[offer, first, b"\0\0\0\x0cv=c2FsdA=="]), Err(unproven()));
        assert_eq!(run(&[offer, b"\0\0\0\x0br=xbcd,s=c2FsdA==,i=2"]), Err(malformed()));
        assert_eq!(run(&[offer, b"\0\0\0\x0br=abcd,s=c2FsdA==,i=1000001"]), Err(malformed()));
    }

    #[test]
    fn other_mechanisms_are_refused() {
        for request in [&b"\0\0\0\x07"[..], b"\0\0\0\x0aOAUTHBEARER\0\0"] {
            assert!(run(&[request]).unwrap_err().to_string().contains("pg_hba.conf"));
        }
    }
}
