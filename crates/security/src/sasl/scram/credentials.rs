//! Finds the credential for the name in a first token: of a user, of a delegation token, or an invented one.
//!
//! An unknown name gets a salt like a real one, and fails where a wrong password does, after the same work. Kafka refuses it
//! one token earlier, which tells strangers which users exist.

use std::collections::HashMap;

use bytes::Bytes;
use klamm_base::lock::Mutex;

use crate::sasl::hash::{Hash, ITERATIONS_MIN};
use crate::sasl::server::{Identity, ScramCredential, Shown, Surroundings, TokenLogin};

/// Number of bytes of an invented salt if there is no user to imitate.
const SALT_BYTES: usize = 24;
/// Kafka's tools write salts as numbers in base 36.
const JAVA_SALT_DIGITS: &[u8; 36] = b"0123456789abcdefghijklmnopqrstuvwxyz";
/// Maximum number of delegation tokens whose keys are kept.
const TOKEN_KEYS_MAX: usize = 10_000;

/// The credential against which a proof is checked.
pub struct Found {
    pub credential: ScramCredential,
    /// Who the client is if its proof is right, or why it is rejected in any case.
    pub identity: Result<Identity, String>,
}

pub struct Credentials {
    hash: Hash,
    /// By the hash of the token's password. Deriving them takes milliseconds.
    token_keys: Mutex<HashMap<Vec<u8>, ScramCredential>>,
}

impl Credentials {
    pub fn new(hash: Hash) -> Credentials {
        Credentials { hash, token_keys: Mutex::default() }
    }

    pub fn of_user(&self, name: &str, around: &Surroundings<'_>) -> Found {
        let model = around.accounts.any_user(self.hash);
        let invented = self.invent(&format!("user {name}"), model.as_ref(), around);
        match around.accounts.user(self.hash, name) {
            Some(credential) if credential.iterations < ITERATIONS_MIN => {
                let cause = format!("user {} has fewer than {ITERATIONS_MIN} iterations", Shown(name));
                Found { credential: invented, identity: Err(cause) }
            }
            Some(credential) => Found { credential, identity: Ok(Identity::user(name)) },
            None => Found { credential: invented, identity: Err(format!("unknown user {}", Shown(name))) },
        }
    }

    pub fn of_token(&self, id: &str, around: &Surroundings<'_>) -> Found {
        let invented = self.invent(&format!("token {id}"), None, around);
        let cause = match around.accounts.token(id) {
            Some(token) if token.expiry_ms > around.now_ms => {
                let credential = self.token_credential(&token, invented.salt);
                let identity =
                    Identity { name: token.owner_name, is_token: true, expires_ms: Some(token.expiry_ms) };
                return Found { credential, identity: Ok(identity) };
            }
            Some(_) => "expired",
            None => "unknown",
        };
        Found { credential: invented, identity: Err(format!("{cause} delegation token {}", Shown(id))) }
    }

    fn token_credential(&self, token: &TokenLogin, salt: Bytes) -> ScramCredential {
        let password = token.password.expose().as_bytes();
        let key = self.hash.digest(password);
        if let Some(known) = self.token_keys.lock().get(&key) {
            return known.clone();
        }
        let salted = self.hash.salted_password(password, &salt, ITERATIONS_MIN);
        let (stored_key, server_key) = self.hash.keys(&salted).unwrap_or_default();
        let credential = ScramCredential { salt, iterations: ITERATIONS_MIN, stored_key, server_key };
        let mut keys = self.token_keys.lock();
        if keys.len() >= TOKEN_KEYS_MAX {
            keys.clear();
        }
        keys.insert(key, credential.clone());
        credential
    }

    /// A credential that always has the same salt for the same name, and that no proof matches.
    fn invent(
        &self,
        name: &str,
        model: Option<&ScramCredential>,
        around: &Surroundings<'_>,
    ) -> ScramCredential {
        let mut salt =
            Hash::Sha512.hmac(around.accounts.salt_key(), format!("{} {name}", self.hash).as_bytes());
        salt.truncate(model.map_or(SALT_BYTES, |model| model.salt.len()));
        if model.is_some_and(|model| model.salt.iter().all(|byte| JAVA_SALT_DIGITS.contains(byte))) {
            for byte in &mut salt {
                *byte = JAVA_SALT_DIGITS[usize::from(*byte) % JAVA_SALT_DIGITS.len()];
            }
        }
        let iterations = model.map_or(ITERATIONS_MIN, |model| model.iterations.max(ITERATIONS_MIN));
        let key = Bytes::from(vec![0; self.hash.digest(b"").len()]);
        ScramCredential { salt: salt.into(), iterations, stored_key: key.clone(), server_key: key }
    }
}
