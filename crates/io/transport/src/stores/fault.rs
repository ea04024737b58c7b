//! Why a key store or a trust store cannot be used.

use std::{fmt, io};

/// No message contains a password or a part of a key.
#[derive(Debug)]
pub enum StoreFault {
    Unreadable(io::Error),
    /// The format, e.g. `PKCS12`.
    Malformed(&'static str),
    /// The type says JKS or PKCS12.
    IsPem,
    /// The type says PEM.
    IsBinary,
    WrongPassword,
    NoPassword,
    WrongKeyPassword,
    NoKeyPassword,
    /// The name or the object identifier of the method.
    UnsupportedEncryption(String),
    UnsupportedKey,
    NoKey,
    SeveralKeys,
    NoCertificate,
    /// The subject of the certificate.
    KeyOfAnother(String),
}

impl fmt::Display for StoreFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StoreFault::Unreadable(error) => write!(f, "cannot be read: {error}"),
            StoreFault::Malformed(format) => write!(f, "is incomplete, damaged or not {format}"),
            StoreFault::IsPem => f.write_str("is PEM: set the type of the store to PEM, without a store password"),
            StoreFault::IsBinary => f.write_str("is not PEM: set the type of the store to JKS or PKCS12"),
            StoreFault::WrongPassword => f.write_str("cannot be opened: wrong password, or the file was changed"),
            StoreFault::NoPassword => f.write_str("is encrypted: set the password of the store"),
            StoreFault::WrongKeyPassword => f.write_str("has a key that cannot be decrypted: wrong password in ssl.key.password"),
            StoreFault::NoKeyPassword => f.write_str("has an encrypted key: set ssl.key.password"),
            StoreFault::UnsupportedEncryption(method) => write!(
                f,
                "is protected by {method}, which is not supported: convert it with `keytool -importkeystore \
                 -deststoretype PKCS12` or `openssl pkcs8 -topk8 -v2 aes256`"
            ),
            StoreFault::UnsupportedKey => f.write_str(
                "has a key of an unsupported type: use RSA with 2048 to 4096 bits, EC with P-256 or P-384, or Ed25519",
            ),
            StoreFault::NoKey => f.write_str("contains no private key"),
            StoreFault::SeveralKeys => f.write_str("contains more than one private key"),
            StoreFault::NoCertificate => f.write_str("contains no certificate"),
            StoreFault::KeyOfAnother(subject) => {
                write!(f, "has a key that does not belong to its first certificate, that of {subject}")
            }
        }
    }
}
