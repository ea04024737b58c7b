//! Checks signatures with the public key of a certificate of any version.

use std::sync::LazyLock;

use rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms};
use rustls::pki_types::{SignatureVerificationAlgorithm, SubjectPublicKeyInfoDer};
use webpki::RawPublicKeyEntity;

/// All algorithms of `ring`.
#[expect(
    deprecated,
    reason = "rustls advises aws-lc for its post-quantum key exchange, but that takes minutes to build"
)]
pub fn provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}

/// RSA from 2,048 bits on, ECDSA with P-256 and P-384, and Ed25519; no SHA-1.
pub static ALGORITHMS: LazyLock<WebPkiSupportedAlgorithms> =
    LazyLock::new(|| provider().signature_verification_algorithms);

/// Whether `signature` of `message` is valid by one of `algorithms`. `public_key` is a whole `SubjectPublicKeyInfo`.
pub fn is_valid(
    public_key: &[u8],
    algorithms: &[&dyn SignatureVerificationAlgorithm],
    message: &[u8],
    signature: &[u8],
) -> bool {
    let public_key = SubjectPublicKeyInfoDer::from(public_key);
    RawPublicKeyEntity::try_from(&public_key).is_ok_and(|key| {
        algorithms.iter().any(|algorithm| key.verify_signature(*algorithm, message, signature).is_ok())
    })
}

/// The algorithms with the identifier that a certificate names: one for each type of key.
pub fn algorithms_of(identifier: &[u8]) -> Vec<&'static dyn SignatureVerificationAlgorithm> {
    ALGORITHMS.all.iter().copied().filter(|algorithm| *algorithm.signature_alg_id() == *identifier).collect()
}
