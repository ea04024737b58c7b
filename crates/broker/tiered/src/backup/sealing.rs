//! Encrypts the parts of a backup that hold secrets.
//!
//! A sealed object is 16 random bytes, the ciphertext of AES-256-GCM, and its tag.

use std::fmt;
use std::num::NonZeroU32;

use bytes::Bytes;
use klamm_base::Uuid;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::{hmac, pbkdf2};

/// Makes guessing slow. The number is part of the format: another one gives other keys.
const ITERATIONS: NonZeroU32 = NonZeroU32::new(600_000).expect("not zero");
const RANDOM_BYTES: usize = 16;
/// Each object has its own key, so the nonce can be constant.
const NONCE: [u8; NONCE_LEN] = [0; NONCE_LEN];

/// The key of one backup.
#[derive(Clone)]
pub struct Key(hmac::Key);

impl Key {
    /// This is slow on purpose, so keep the result.
    pub fn new(secret: &str, backup_id: Uuid) -> Key {
        Key::derive(secret, backup_id, ITERATIONS)
    }

    pub(super) fn derive(secret: &str, backup_id: Uuid, iterations: NonZeroU32) -> Key {
        let salt = [b"klamm-backup".as_slice(), backup_id.0.as_slice()].concat();
        let mut key = [0; 32];
        pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, iterations, &salt, secret.as_bytes(), &mut key);
        Key(hmac::Key::new(hmac::HMAC_SHA256, &key))
    }

    /// A public fingerprint, which distinguishes a wrong secret from a damaged object.
    pub fn id(&self) -> u64 {
        let hash = hmac::sign(&self.0, b"id");
        u64::from_be_bytes(*hash.as_ref().first_chunk::<8>().expect("SHA-256 has 32 bytes"))
    }

    /// `random` must be new for each call. Using it twice for a name exposes both contents.
    pub fn seal(&self, name: &str, plain: &[u8], random: Uuid) -> Bytes {
        let mut sealed = Vec::with_capacity(RANDOM_BYTES + plain.len() + AES_256_GCM.tag_len());
        sealed.extend_from_slice(&random.0);
        sealed.extend_from_slice(plain);
        let nonce = Nonce::assume_unique_for_key(NONCE);
        let tag = self
            .of_object(name, &random.0)
            .seal_in_place_separate_tag(nonce, Aad::from(name.as_bytes()), &mut sealed[RANDOM_BYTES..])
            .expect("an object is smaller than 64 GiB");
        sealed.extend_from_slice(tag.as_ref());
        sealed.into()
    }

    /// `None` if the object was changed, or sealed with another key or name.
    pub fn open(&self, name: &str, sealed: &[u8]) -> Option<Bytes> {
        let (random, rest) = sealed.split_first_chunk::<RANDOM_BYTES>()?;
        let mut plain = rest.to_vec();
        let nonce = Nonce::assume_unique_for_key(NONCE);
        let key = self.of_object(name, random);
        let length = key.open_in_place(nonce, Aad::from(name.as_bytes()), &mut plain).ok()?.len();
        plain.truncate(length);
        Some(plain.into())
    }

    fn of_object(&self, name: &str, random: &[u8; RANDOM_BYTES]) -> LessSafeKey {
        let key = hmac::sign(&self.0, &[b"object".as_slice(), random.as_slice(), name.as_bytes()].concat());
        LessSafeKey::new(UnboundKey::new(&AES_256_GCM, key.as_ref()).expect("SHA-256 has 32 bytes"))
    }
}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Key({:016x})", self.id())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_intact_object_opens_with_its_key_and_name() {
        let key = Key::derive("secret", Uuid::ONE, NonZeroU32::MIN);
        let sealed = key.seal("a", b"content", Uuid::ONE);
        assert_eq!(key.open("a", &sealed), Some(Bytes::from_static(b"content")));
        assert_eq!(key.open("b", &sealed), None);
        assert_ne!(key.seal("a", b"content", Uuid::ZERO)[RANDOM_BYTES..], sealed[RANDOM_BYTES..]);
        for (secret, id) in [("other", Uuid::ONE), ("secret", Uuid::ZERO)] {
            let other = Key::derive(secret, id, NonZeroU32::MIN);
            assert!(other.id() != key.id() && other.open("a", &sealed).is_none());
        }
        for index in 0..sealed.len() {
            let mut damaged = sealed.to_vec();
            damaged[index] ^= 1;
            assert!(key.open("a", &damaged).is_none() && key.open("a", &sealed[..index]).is_none());
        }
    }
}
