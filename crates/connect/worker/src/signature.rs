//! Signs the requests that workers send to their leader, with the session key of the config topic
//! (Kafka: `InternalRequestSignature`).

use klamm_base::base64;
use ring::hmac;

pub const SIGNATURE_FIELD: &str = "x-connect-authorization";
pub const ALGORITHM_FIELD: &str = "x-connect-request-signature-algorithm";

/// Java's names of the supported algorithms.
pub const ALGORITHMS: &[&str] =
    &[Algorithm::Sha256.name(), Algorithm::Sha384.name(), Algorithm::Sha512.name(), Algorithm::Sha1.name()];

/// The hash function of an HMAC.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Algorithm {
    Sha256,
    Sha384,
    Sha512,
    Sha1,
}

impl Algorithm {
    const ALL: [Algorithm; 4] = [Algorithm::Sha256, Algorithm::Sha384, Algorithm::Sha512, Algorithm::Sha1];

    pub fn named(name: &str) -> Option<Algorithm> {
        Algorithm::ALL.into_iter().find(|algorithm| algorithm.name().eq_ignore_ascii_case(name))
    }

    pub const fn name(self) -> &'static str {
        match self {
            Algorithm::Sha256 => "HmacSHA256",
            Algorithm::Sha384 => "HmacSHA384",
            Algorithm::Sha512 => "HmacSHA512",
            Algorithm::Sha1 => "HmacSHA1",
        }
    }

    /// The size of the keys that Java generates.
    pub fn key_bytes(self) -> usize {
        match self {
            Algorithm::Sha256 => 32,
            Algorithm::Sha384 => 48,
            Algorithm::Sha512 | Algorithm::Sha1 => 64,
        }
    }

    pub fn sign(self, key: &[u8], body: &[u8]) -> String {
        base64::encode(hmac::sign(&self.key(key), body).as_ref())
    }

    /// Compares in constant time.
    pub fn verifies(self, key: &[u8], body: &[u8], signature: &str) -> bool {
        let Some(signature) = base64::decode_as_java(signature) else { return false };
        hmac::verify(&self.key(key), body, &signature).is_ok()
    }

    fn key(self, key: &[u8]) -> hmac::Key {
        let algorithm = match self {
            Algorithm::Sha256 => hmac::HMAC_SHA256,
            Algorithm::Sha384 => hmac::HMAC_SHA384,
            Algorithm::Sha512 => hmac::HMAC_SHA512,
            Algorithm::Sha1 => hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY,
        };
        hmac::Key::new(algorithm, key)
    }
}
