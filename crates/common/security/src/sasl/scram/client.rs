//! The client side of SCRAM. Kafka: `ScramSaslClient`.
//!
//! | State | Receives | Sends | Next state |
//! |---|---|---|---|
//! | `Start` | | client-first | `FirstSent` |
//! | `FirstSent` | server-first | client-final | `ProofSent` |
//! | `ProofSent` | server-final | | `Ended` |

use std::collections::VecDeque;
use std::fmt;
use std::ops::RangeInclusive;
use std::sync::Arc;

use klamm_base::base64;
use klamm_base::lock::Mutex;
use klamm_base::rng::Rng;
use klamm_config::sasl::Secret;
use subtle::ConstantTimeEq;

use super::messages::{ServerFinal, ServerFirst, new_nonce, xor};
use crate::sasl::client::{ClientExchange, ClientFault, ClientStep};
use crate::sasl::gs2::{self, PLAIN_HEADER};
use crate::sasl::hash::{Hash, ITERATIONS_MAX, ITERATIONS_MIN};

/// Maximum number of salted passwords that a login keeps.
const SALTED_MAX: usize = 16;

/// A user with its password, shared by all connections of a client.
pub struct ScramLogin {
    hash: Hash,
    user: String,
    password: Secret,
    is_token: bool,
    allowed_iterations: RangeInclusive<i32>,
    /// The newest ones, because hashing takes milliseconds. Until the first commit, each controller has a salt of its own.
    salted: Mutex<VecDeque<Salted>>,
}

struct Salted {
    salt: Vec<u8>,
    iterations: i32,
    password: Vec<u8>,
}

impl ScramLogin {
    pub fn new(hash: Hash, user: &str, password: Secret, is_token: bool) -> ScramLogin {
        ScramLogin {
            hash,
            user: user.to_owned(),
            password,
            is_token,
            allowed_iterations: ITERATIONS_MIN..=ITERATIONS_MAX,
            salted: Mutex::default(),
        }
    }

    /// Replaces Kafka's limits for the number of iterations that a server may ask for.
    pub fn with_iterations(self, allowed_iterations: RangeInclusive<i32>) -> ScramLogin {
        ScramLogin { allowed_iterations, ..self }
    }

    pub fn hash(&self) -> Hash {
        self.hash
    }

    pub fn begin(self: Arc<Self>, rng: &mut dyn Rng) -> Box<dyn ClientExchange> {
        self.begin_with_nonce(new_nonce(rng))
    }

    /// The nonce must be unpredictable, and consist of printable ASCII without commas.
    pub fn begin_with_nonce(self: Arc<Self>, nonce: String) -> Box<dyn ClientExchange> {
        Box::new(ScramClient { login: self, nonce, state: State::Start })
    }

    fn salted_password(&self, salt: Vec<u8>, iterations: i32) -> Vec<u8> {
        let is_same = |known: &&Salted| known.salt == salt && known.iterations == iterations;
        if let Some(known) = self.salted.lock().iter().find(is_same) {
            return known.password.clone();
        }
        let password = self.hash.salted_password(self.password.expose().as_bytes(), &salt, iterations);
        let mut salted = self.salted.lock();
        salted.truncate(SALTED_MAX - 1);
        salted.push_front(Salted { salt, iterations, password: password.clone() });
        password
    }
}

impl fmt::Debug for ScramLogin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ScramLogin")
            .field("hash", &self.hash)
            .field("user", &self.user)
            .finish_non_exhaustive()
    }
}

struct ScramClient {
    login: Arc<ScramLogin>,
    nonce: String,
    state: State,
}

enum State {
    Start,
    FirstSent { bare: String },
    ProofSent { server_signature: Vec<u8> },
    Ended,
}

impl ScramClient {
    fn first(&mut self) -> ClientStep {
        let extension = if self.login.is_token { ",tokenauth=true" } else { "" };
        let bare = format!("n={},r={}{extension}", gs2::encode_name(&self.login.user), self.nonce);
        let token = format!("{PLAIN_HEADER}{bare}");
        self.state = State::FirstSent { bare };
        ClientStep::Send(token.into_bytes())
    }

    fn prove(&mut self, bare: &str, from_server: &[u8]) -> Result<ClientStep, ClientFault> {
        let malformed = || ClientFault::Malformed { what: "first message of SCRAM" };
        let text = str::from_utf8(from_server).map_err(|_| malformed())?;
        let ServerFirst { nonce, salt, iterations: count } =
            ServerFirst::parse(text).ok_or_else(malformed)?;
        if nonce.strip_prefix(&self.nonce).is_none_or(str::is_empty) {
            return Err(ClientFault::Malformed { what: "nonce of SCRAM" });
        }
        let iterations = i32::try_from(count).ok().filter(|n| self.login.allowed_iterations.contains(n));
        let salted = self.login.salted_password(salt, iterations.ok_or(ClientFault::Iterations { count })?);
        let hash = self.login.hash;
        let without_proof = format!("c={},r={nonce}", base64::encode(PLAIN_HEADER.as_bytes()));
        let signed = format!("{bare},{text},{without_proof}");
        let client_key = hash.client_key(&salted);
        let proof = xor(&client_key, &hash.hmac(&hash.digest(&client_key), signed.as_bytes()));
        let server_signature = hash.hmac(&hash.server_key(&salted), signed.as_bytes());
        self.state = State::ProofSent { server_signature };
        Ok(ClientStep::Send(format!("{without_proof},p={}", base64::encode(&proof)).into_bytes()))
    }
}

impl ClientExchange for ScramClient {
    fn step(&mut self, from_server: &[u8]) -> Result<ClientStep, ClientFault> {
        match std::mem::replace(&mut self.state, State::Ended) {
            State::Start => Ok(self.first()),
            State::FirstSent { bare } => self.prove(&bare, from_server),
            State::ProofSent { server_signature } => match ServerFinal::parse(from_server) {
                Some(ServerFinal::Signature(got)) if got.ct_eq(&server_signature).into() => {
                    Ok(ClientStep::Done)
                }
                Some(ServerFinal::Signature(_)) => Err(ClientFault::ServerSignature),
                Some(ServerFinal::Error(error)) => Err(ClientFault::Refused { error: error.to_owned() }),
                None => Err(ClientFault::Malformed { what: "final message of SCRAM" }),
            },
            State::Ended => Err(ClientFault::Malformed { what: "message after the end of SCRAM" }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SERVER_FIRST: &str =
        "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";

    fn after_first() -> ScramClient {
        let login = Arc::new(ScramLogin::new(Hash::Sha256, "user", Secret::new("pencil"), false));
        let mut client = ScramClient { login, nonce: "rOprNGfwEbeRWgbNEkqO".into(), state: State::Start };
        assert_eq!(client.step(b""), Ok(ClientStep::Send("n,,n=user,r=rOprNGfwEbeRWgbNEkqO".into())));
        client
    }

    /// RFC 7677, section 3.
    #[test]
    fn the_example_of_the_standard() {
        let proof = "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,\
                     p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";
        for (last, result) in [
            ("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=", Ok(ClientStep::Done)),
            ("v=7rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=", Err(ClientFault::ServerSignature)),
            ("v=", Err(ClientFault::ServerSignature)),
            ("e=other-error", Err(ClientFault::Refused { error: "other-error".into() })),
        ] {
            let mut client = after_first();
            assert_eq!(client.step(SERVER_FIRST.as_bytes()), Ok(ClientStep::Send(proof.into())));
            assert_eq!(client.step(last.as_bytes()), result);
        }
    }

    /// CVE-2026-10143: a client that accepts any number of iterations hangs.
    #[test]
    fn iterations_and_nonce_of_the_server_are_checked() {
        for count in [1, 4_095, 16_385, 1 << 31] {
            let token = SERVER_FIRST.replace("4096", &count.to_string());
            assert_eq!(after_first().step(token.as_bytes()), Err(ClientFault::Iterations { count }));
        }
        let other = SERVER_FIRST.replace("rOpr", "xOpr");
        assert_eq!(
            after_first().step(other.as_bytes()),
            Err(ClientFault::Malformed { what: "nonce of SCRAM" })
        );
    }
}
