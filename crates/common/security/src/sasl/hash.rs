//! Hashes and keys of SCRAM (RFC 5802). Kafka: `ScramMechanism`, `ScramFormatter`.

use std::fmt;
use std::num::NonZeroU32;

use bytes::Bytes;
use ring::{digest, hmac, pbkdf2};

/// Minimum number of iterations of the hash over a password.
pub const ITERATIONS_MIN: i32 = 4_096;
/// Maximum number of iterations of the hash over a password.
pub const ITERATIONS_MAX: i32 = 16_384;

/// The variants of SCRAM with their numbers in records and requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[repr(i8)]
pub enum Hash {
    Sha256 = 1,
    Sha512 = 2,
}

impl Hash {
    pub const ALL: [Hash; 2] = [Hash::Sha256, Hash::Sha512];

    pub fn from_id(id: i8) -> Option<Hash> {
        Hash::ALL.into_iter().find(|hash| *hash as i8 == id)
    }

    pub fn from_name(name: &str) -> Option<Hash> {
        Hash::ALL.into_iter().find(|hash| hash.name() == name)
    }

    /// The name of the mechanism.
    pub fn name(self) -> &'static str {
        match self {
            Hash::Sha256 => "SCRAM-SHA-256",
            Hash::Sha512 => "SCRAM-SHA-512",
        }
    }

    /// `Hi` of the RFC, which is PBKDF2 with one block. As in Kafka, the password is not normalised.
    pub fn salted_password(self, password: &[u8], salt: &[u8], iterations: i32) -> Vec<u8> {
        let rounds = NonZeroU32::new(iterations.unsigned_abs()).unwrap_or(NonZeroU32::MIN);
        let algorithm = match self {
            Hash::Sha256 => pbkdf2::PBKDF2_HMAC_SHA256,
            Hash::Sha512 => pbkdf2::PBKDF2_HMAC_SHA512,
        };
        let mut salted = vec![0; self.algorithm().digest_algorithm().output_len()];
        pbkdf2::derive(algorithm, rounds, salt, password, &mut salted);
        salted
    }

    /// `StoredKey` and `ServerKey` of a salted password; `None` for an empty one, which Java refuses as a key.
    pub fn keys(self, salted_password: &[u8]) -> Option<(Bytes, Bytes)> {
        if salted_password.is_empty() {
            return None;
        }
        let stored_key = self.digest(&self.client_key(salted_password));
        Some((stored_key.into(), self.server_key(salted_password).into()))
    }

    /// The length of `StoredKey` and of `ServerKey`.
    pub fn key_bytes(self) -> usize {
        self.algorithm().digest_algorithm().output_len()
    }

    pub(super) fn client_key(self, salted_password: &[u8]) -> Vec<u8> {
        self.hmac(salted_password, b"Client Key")
    }

    pub(super) fn server_key(self, salted_password: &[u8]) -> Vec<u8> {
        self.hmac(salted_password, b"Server Key")
    }

    pub(super) fn digest(self, bytes: &[u8]) -> Vec<u8> {
        digest::digest(self.algorithm().digest_algorithm(), bytes).as_ref().to_vec()
    }

    pub(super) fn hmac(self, key: &[u8], text: &[u8]) -> Vec<u8> {
        hmac::sign(&hmac::Key::new(self.algorithm(), key), text).as_ref().to_vec()
    }

    fn algorithm(self) -> hmac::Algorithm {
        match self {
            Hash::Sha256 => hmac::HMAC_SHA256,
            Hash::Sha512 => hmac::HMAC_SHA512,
        }
    }
}

pub(super) fn sha256(bytes: &[u8]) -> [u8; 32] {
    digest::digest(&digest::SHA256, bytes).as_ref().try_into().expect("SHA-256 has 32 bytes")
}

/// The name of the constant in Kafka.
impl fmt::Display for Hash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Hash::Sha256 => "SCRAM_SHA_256",
            Hash::Sha512 => "SCRAM_SHA_512",
        })
    }
}
