//! Signs the requests that workers send to their leader, with the session key of the config topic
//! (Kafka: `InternalRequestSignature`).

use klamm_base::base64;
use ring::hmac;

pub const SIGNATURE_FIELD: &str = "x-connect-authorization";
pub const ALGORITHM_FIELD: &str = "x-connect-request-signature-algorithm";

/// Java's names of the supported algorithms.
pub const ALGORITHMS: &[&str] = &["HmacSHA256", "HmacSHA384", "HmacSHA512", "HmacSHA1"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Algorithm(usize);

impl Algorithm {
    pub fn named(name: &str) -> Option<Algorithm> {
        ALGORITHMS.iter().position(|known| known.eq_ignore_ascii_case(name)).map(Algorithm)
    }

    pub fn name(self) -> &'static str {
        ALGORITHMS[self.0]
    }

    /// The size of the keys that Java generates.
    pub fn key_bytes(self) -> usize {
        [32, 48, 64, 64][self.0]
    }

    pub fn sign(self, key: &[u8], body: &[u8]) -> String {
        base64::encode(hmac::sign(&self.key(key), body).as_ref())
    }

    /// Compares in constant time.
    pub fn verifies(self, key: &[u8], body: &[u8], signature: &str) -> bool {
        base64::decode_as_java(signature)
            .is_some_and(|signature| hmac::verify(&self.key(key), body, &signature).is_ok())
    }

    fn key(self, key: &[u8]) -> hmac::Key {
        let all =
            [hmac::HMAC_SHA256, hmac::HMAC_SHA384, hmac::HMAC_SHA512, hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY];
        hmac::Key::new(all[self.0], key)
    }
}
