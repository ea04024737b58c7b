//! Why a key store or a trust store cannot be used.

use std::io;

/// No message contains a password or a part of a key.
#[derive(Debug, thiserror::Error)]
pub enum StoreFault {
    #[error("cannot be read: {0}")]
    Unreadable(io::Error),
    /// The format, e.g. `PKCS12`.
    #[error("is incomplete, damaged or not {0}")]
    Malformed(&'static str),
    /// The type says JKS or PKCS12.
    #[error("is PEM: set the type of the store to PEM, without a store password")]
    IsPem,
    /// The type says PEM.
    #[error("is not PEM: set the type of the store to JKS or PKCS12")]
    IsBinary,
    #[error("cannot be opened: wrong password, or the file was changed")]
    WrongPassword,
    #[error("is encrypted: set the password of the store")]
    NoPassword,
    #[error("has a key that cannot be decrypted: wrong password in ssl.key.password")]
    WrongKeyPassword,
    #[error("has an encrypted key: set ssl.key.password")]
    NoKeyPassword,
    /// The name or the object identifier of the method.
    #[error(
        "is protected by {0}, which is not supported: convert it with `keytool -importkeystore \
         -deststoretype PKCS12` or `openssl pkcs8 -topk8 -v2 aes256`"
    )]
    UnsupportedEncryption(String),
    #[error(
        "has a key of an unsupported type: use RSA with 2048 to 4096 bits, EC with P-256 or P-384, or \
         Ed25519"
    )]
    UnsupportedKey,
    #[error("contains no private key")]
    NoKey,
    #[error("contains more than one private key")]
    SeveralKeys,
    #[error("contains no certificate")]
    NoCertificate,
    /// The subject of the certificate.
    #[error("has a key that does not belong to its first certificate, that of {0}")]
    KeyOfAnother(String),
}
