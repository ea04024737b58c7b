//! The entries of a store of any format.

use rustls::pki_types::CertificateDer;

#[derive(Default)]
pub struct Contents {
    pub keys: Vec<KeyEntry>,
    /// Certificates that are entries of their own.
    pub trusted: Vec<CertificateDer<'static>>,
}

pub struct KeyEntry {
    pub key: StoredKey,
    /// The key's own certificate comes first.
    pub chain: Vec<CertificateDer<'static>>,
}

/// A private key that is not decrypted yet: a store that serves as a trust store is read without the key's password.
pub enum StoredKey {
    /// `PrivateKeyInfo` (RFC 5208)
    Pkcs8(Vec<u8>),
    /// `EncryptedPrivateKeyInfo`
    Encrypted(Vec<u8>),
    /// `RSAPrivateKey` (RFC 8017)
    Rsa(Vec<u8>),
    /// `ECPrivateKey` (RFC 5915)
    Ec(Vec<u8>),
}
