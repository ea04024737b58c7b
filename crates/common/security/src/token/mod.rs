//! Secrets of delegation tokens (KIP-48). Kafka: `DelegationTokenManager`.
//!
//! The secret of a token is the HMAC of its id with the key of the cluster. It is never stored: each node computes it. A
//! client logs in with SCRAM, with the id as user name and the HMAC in Base64 as password.

use std::fmt;

use klamm_config::tokens::TokenSettings;
use ring::hmac;
use subtle::ConstantTimeEq;

/// Number of bytes of the HMAC of a token.
pub const HMAC_BYTES: usize = 64;

/// The key of the cluster.
#[derive(Clone)]
pub struct TokenKey(hmac::Key);

impl TokenKey {
    /// `None` if tokens are turned off.
    pub fn of(settings: &TokenSettings) -> Option<TokenKey> {
        TokenKey::new(settings.secret_key.as_ref()?.expose())
    }

    /// `None` for an empty secret.
    pub fn new(secret: &str) -> Option<TokenKey> {
        (!secret.is_empty()).then(|| TokenKey(hmac::Key::new(hmac::HMAC_SHA512, secret.as_bytes())))
    }

    pub fn hmac(&self, token_id: &str) -> [u8; HMAC_BYTES] {
        hmac::sign(&self.0, token_id.as_bytes()).as_ref().try_into().expect("SHA-512 has 64 bytes")
    }

    /// Whether `hmac` is the secret of the token. The time does not depend on where they differ.
    pub fn is_hmac_of(&self, token_id: &str, hmac: &[u8]) -> bool {
        self.hmac(token_id).as_slice().ct_eq(hmac).into()
    }

    /// The password with which a client logs in.
    pub fn password(&self, token_id: &str) -> String {
        klamm_base::base64::encode(&self.hmac(token_id))
    }
}

impl fmt::Debug for TokenKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TokenKey")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Test case 2 of RFC 4231.
    #[test]
    fn the_secret_of_a_token_is_hmac_sha_512_of_its_id() {
        let (key, id) = (TokenKey::new("Jefe").expect("a key"), "what do ya want for nothing?");
        assert_eq!(
            key.password(id),
            "Fkt6e/z4GeLjlfvnO1bgo4e9ZCIugx/WECcM1+olBVSXWL91wFqZSm0DT2X48Ob9yuqxo01Ka0tjbgcKOLznNw=="
        );
        let mut hmac = key.hmac(id);
        assert!(key.is_hmac_of(id, &hmac));
        assert!(
            !key.is_hmac_of("another", &hmac) && !key.is_hmac_of(id, &hmac[..32]) && !key.is_hmac_of(id, &[])
        );
        hmac[HMAC_BYTES - 1] ^= 1;
        assert!(!key.is_hmac_of(id, &hmac));
    }

    #[test]
    fn an_empty_secret_is_no_key_and_a_key_is_not_printed() {
        assert!(TokenKey::new("").is_none());
        assert_eq!(format!("{:?}", TokenKey::new("planted")), "Some(TokenKey)");
    }
}
