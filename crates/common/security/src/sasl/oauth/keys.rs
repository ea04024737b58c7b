//! The public keys of a token issuer (JWKS, RFC 7517), and the algorithms of signatures (RFC 7518, RFC 8037).
//!
//! Only asymmetric algorithms exist here: `none` and HMAC would let any client that knows the public keys make tokens.

use ring::signature::{
    self, RsaParameters, RsaPublicKeyComponents, UnparsedPublicKey, VerificationAlgorithm,
};
use serde_json::Value;

use super::jwt::{self, Jwt, Object};
use crate::sasl::server::QuotedText;

/// Minimum number of bytes of an RSA modulus.
const MODULUS_BYTES_MIN: usize = 256;
/// The first byte of a point that has both coordinates.
const UNCOMPRESSED: u8 = 4;
/// Maximum number of keys that are tried for a token without the id of its key.
const TRIED_MAX: usize = 16;

/// The keys with which an issuer signs.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct KeySet(Vec<Key>);

#[derive(Debug, PartialEq, Eq)]
struct Key {
    id: Option<String>,
    /// The only algorithm that the key is for.
    algorithm: Option<String>,
    material: Material,
}

#[derive(Debug, PartialEq, Eq)]
enum Material {
    Rsa { modulus: Vec<u8>, exponent: Vec<u8> },
    Point { curve: String, point: Vec<u8> },
}

#[derive(Clone, Copy)]
enum Algorithm {
    Rsa(&'static RsaParameters),
    Curve(&'static str, &'static dyn VerificationAlgorithm),
}

/// Why a signature is not accepted.
pub(super) struct Unverified {
    pub cause: String,
    /// The issuer may have a new key.
    pub is_key_unknown: bool,
}

impl Algorithm {
    fn from_name(name: &str) -> Option<Algorithm> {
        Some(match name {
            "RS256" => Algorithm::Rsa(&signature::RSA_PKCS1_2048_8192_SHA256),
            "RS384" => Algorithm::Rsa(&signature::RSA_PKCS1_2048_8192_SHA384),
            "RS512" => Algorithm::Rsa(&signature::RSA_PKCS1_2048_8192_SHA512),
            "PS256" => Algorithm::Rsa(&signature::RSA_PSS_2048_8192_SHA256),
            "PS384" => Algorithm::Rsa(&signature::RSA_PSS_2048_8192_SHA384),
            "PS512" => Algorithm::Rsa(&signature::RSA_PSS_2048_8192_SHA512),
            "ES256" => Algorithm::Curve("P-256", &signature::ECDSA_P256_SHA256_FIXED),
            "ES384" => Algorithm::Curve("P-384", &signature::ECDSA_P384_SHA384_FIXED),
            "EdDSA" | "Ed25519" => Algorithm::Curve("Ed25519", &signature::ED25519),
            _ => return None,
        })
    }
}

impl KeySet {
    /// Leaves out keys for encryption and keys of other kinds.
    ///
    /// # Errors
    /// The text is not a JWKS.
    pub fn parse(bytes: &[u8]) -> Result<KeySet, String> {
        let bytes = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
        let set: Value = serde_json::from_slice(bytes).map_err(|error| format!("it is not JSON: {error}"))?;
        let keys = set.get("keys").and_then(Value::as_array).ok_or("it has no list \"keys\"")?;
        Ok(KeySet(keys.iter().filter_map(Value::as_object).filter_map(Key::parse).collect()))
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Keys and addresses in the token's header are never used.
    pub(super) fn verify(&self, jwt: &Jwt<'_>) -> Result<(), Unverified> {
        let refused = |cause: String| Unverified { cause, is_key_unknown: false };
        let name = jwt.algorithm();
        let id = jwt::text(&jwt.header, "kid");
        let Some(algorithm) = Algorithm::from_name(name) else {
            return Err(refused(format!("its algorithm {} is not allowed", QuotedText(name))));
        };
        if jwt.header.contains_key("crit") {
            return Err(refused("its header has critical extensions".into()));
        }
        let mut named = self.0.iter().filter(|key| id.is_none() || key.id.as_deref() == id).peekable();
        if let (None, Some(id)) = (named.peek(), id) {
            return Err(Unverified {
                cause: format!("its key {} is unknown", QuotedText(id)),
                is_key_unknown: true,
            });
        }
        let usable = named.filter(|key| key.algorithm.as_deref().is_none_or(|only| only == name));
        match usable.take(TRIED_MAX).any(|key| key.material.verifies(algorithm, jwt)) {
            true => Ok(()),
            false => Err(Unverified { cause: "its signature is wrong".into(), is_key_unknown: id.is_none() }),
        }
    }
}

impl Key {
    fn parse(key: &Object) -> Option<Key> {
        let text = |name| jwt::text(key, name);
        let bytes = |name| jwt::decode(text(name)?);
        let operations = key.get("key_ops").and_then(Value::as_array);
        if text("use").is_some_and(|it| it != "sig")
            || operations.is_some_and(|all| !all.contains(&"verify".into()))
        {
            return None;
        }
        let material = match (text("kty")?, text("crv")) {
            ("RSA", _) => {
                let modulus =
                    Some(unpadded(bytes("n")?)).filter(|modulus| modulus.len() >= MODULUS_BYTES_MIN)?;
                Material::Rsa { modulus, exponent: unpadded(bytes("e")?) }
            }
            ("EC", Some(curve @ ("P-256" | "P-384"))) => {
                let size = if curve == "P-256" { 32 } else { 48 };
                let point =
                    [vec![UNCOMPRESSED], padded(bytes("x")?, size)?, padded(bytes("y")?, size)?].concat();
                Material::Point { curve: curve.to_owned(), point }
            }
            ("OKP", Some(curve @ "Ed25519")) => {
                Material::Point { curve: curve.to_owned(), point: bytes("x")? }
            }
            _ => return None,
        };
        Some(Key { id: text("kid").map(str::to_owned), algorithm: text("alg").map(str::to_owned), material })
    }
}

impl Material {
    fn verifies(&self, algorithm: Algorithm, jwt: &Jwt<'_>) -> bool {
        let message = jwt.signed.as_bytes();
        let signature = &jwt.signature;
        match (self, algorithm) {
            (Material::Rsa { modulus, exponent }, Algorithm::Rsa(parameters)) => {
                RsaPublicKeyComponents { n: modulus, e: exponent }
                    .verify(parameters, message, signature)
                    .is_ok()
            }
            (Material::Point { curve, point }, Algorithm::Curve(name, algorithm)) if curve == name => {
                UnparsedPublicKey::new(algorithm, point).verify(message, signature).is_ok()
            }
            _ => false,
        }
    }
}

/// A number without leading zeros, which issuers written in Java may add.
fn unpadded(number: Vec<u8>) -> Vec<u8> {
    number.into_iter().skip_while(|byte| *byte == 0).collect()
}

fn padded(number: Vec<u8>, size: usize) -> Option<Vec<u8>> {
    let number = unpadded(number);
    Some([vec![0; size.checked_sub(number.len())?], number].concat())
}
