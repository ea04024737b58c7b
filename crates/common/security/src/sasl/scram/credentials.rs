//! Finds the credential for the name in a first token: of a user, of a delegation token, or an invented one.
//!
//! An unknown name gets a salt like a real one, and fails where a wrong password does, after the same work. Kafka refuses it
//! one token earlier, which tells strangers which users exist.

use std::collections::HashMap;

use bytes::Bytes;
use klamm_base::lock::Mutex;

use crate::sasl::hash::{Hash, ITERATIONS_MIN};
use crate::sasl::server::{Identity, QuotedText, SaslContext, ScramCredential, TokenLogin};

/// Number of bytes of an invented salt if there is no user to imitate.
const SALT_BYTES: usize = 24;
/// Kafka's tools write salts as numbers in base 36.
const JAVA_SALT_DIGITS: &[u8; 36] = b"0123456789abcdefghijklmnopqrstuvwxyz";
/// Maximum number of delegation tokens whose keys are kept.
const TOKEN_KEYS_MAX: usize = 10_000;

/// The credential against which a proof is checked.
pub struct Found {
    pub credential: ScramCredential,
    /// The client's identity if its proof is right, or why it is rejected in any case.
    pub identity: Result<Identity, String>,
}

pub struct Credentials {
    hash: Hash,
    /// Keys of tokens, by the hash of the token's password. Deriving them takes milliseconds.
    token_keys: Mutex<HashMap<Vec<u8>, ScramCredential>>,
}

impl Credentials {
    pub fn new(hash: Hash) -> Credentials {
        Credentials { hash, token_keys: Mutex::default() }
    }

    pub fn of_user(&self, name: &str, around: &SaslContext<'_>) -> Found {
        let model = around.accounts.any_user(self.hash);
        let invented = self.invent(&format!("user {name}"), model.as_ref(), around);
        match around.accounts.user(self.hash, name) {
            Some(credential) if credential.iterations < ITERATIONS_MIN => {
                let cause = format!("user {} has fewer than {ITERATIONS_MIN} iterations", QuotedText(name));
                Found { credential: invented, identity: Err(cause) }
            }
            Some(credential) => Found { credential, identity: Ok(Identity::user(name)) },
            None => {
                Found { credential: invented, identity: Err(format!("unknown user {}", QuotedText(name))) }
            }
        }
    }

    pub fn of_token(&self, id: &str, around: &SaslContext<'_>) -> Found {
        let invented = self.invent(&format!("token {id}"), None, around);
        let cause = match around.accounts.token(id) {
            Some(token) if token.expiry_ms > around.now_ms => {
                let credential = self.token_credential(&token, invented.salt);
                let identity = Identity {
                    name: token.owner_name,
                    token_id: Some(id.to_owned()),
                    expires_ms: Some(token.expiry_ms),
                };
                return Found { credential, identity: Ok(identity) };
            }
            Some(_) => "expired",
            None => "unknown",
        };
        Found { credential: invented, identity: Err(format!("{cause} delegation token {}", QuotedText(id))) }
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
        around: &SaslContext<'_>,
    ) -> ScramCredential {
        let secret = [around.accounts.salt_key(), model.map_or(&[], |model| &model.server_key)].concat();
        let mut salt = Hash::Sha512.hmac(&secret, format!("{} {name}", self.hash).as_bytes());
        match model.map(|model| &model.salt) {
            Some(real) if real.iter().all(|byte| JAVA_SALT_DIGITS.contains(byte)) => salt = java_salt(salt),
            real => salt.truncate(real.map_or(SALT_BYTES, Bytes::len)),
        }
        let iterations = model.map_or(ITERATIONS_MIN, |model| model.iterations.max(ITERATIONS_MIN));
        let key = Bytes::from(vec![0; self.hash.digest(b"").len()]);
        ScramCredential { salt: salt.into(), iterations, stored_key: key.clone(), server_key: key }
    }
}

/// The first 130 bits of `random` in base 36, as Kafka's tools write them: mostly 25 digits, or 26 that begin with 1.
fn java_salt(mut random: Vec<u8>) -> Vec<u8> {
    random.resize(17, 0);
    random[0] &= 0b11;
    let mut digits = Vec::new();
    while random.iter().any(|byte| *byte != 0) {
        let mut rest = 0;
        for byte in &mut random {
            let dividend = rest << 8 | usize::from(*byte);
            *byte = (dividend / JAVA_SALT_DIGITS.len()) as u8;
            rest = dividend % JAVA_SALT_DIGITS.len();
        }
        digits.insert(0, JAVA_SALT_DIGITS[rest]);
    }
    digits
}

#[cfg(test)]
mod tests {
    use super::java_salt;

    #[test]
    fn an_invented_salt_is_a_number_of_130_bits() {
        assert_eq!(java_salt(vec![0xff; 64]), b"1omfro7zwmumr3umxudzyj6scf");
        assert_eq!(java_salt([&[0; 15][..], &[5, 16]].concat()), b"100");
    }
}
