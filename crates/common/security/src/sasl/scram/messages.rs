//! Parses the four tokens of SCRAM. Kafka: `ScramMessages`.

use klamm_base::base64;
use klamm_base::rng::Rng;

use crate::sasl::gs2::{self, Header};

/// Maximum length of a client's nonce, which the server keeps and sends back. Clients use up to 64 characters.
const NONCE_MAX: usize = 1_024;
/// Number of random words in a nonce.
const NONCE_WORDS: usize = 3;

pub struct ClientFirst<'a> {
    pub header: Header<'a>,
    /// The token without the header, as it is signed.
    pub bare: &'a str,
    pub user: String,
    pub nonce: &'a str,
    /// The user is the id of a delegation token.
    pub is_token: bool,
}

pub struct ServerFirst<'a> {
    pub nonce: &'a str,
    pub salt: Vec<u8>,
    pub iterations: u64,
}

pub struct ClientFinal<'a> {
    /// The token as it is signed.
    pub without_proof: &'a str,
    /// The header of the first token.
    pub channel_binding: Vec<u8>,
    pub nonce: &'a str,
    pub proof: Vec<u8>,
}

pub enum ServerFinal<'a> {
    Signature(Vec<u8>),
    Error(&'a str),
}

impl ClientFirst<'_> {
    /// Refuses the attribute `m`, as the RFC requires, and ignores unknown extensions.
    pub fn parse(token: &[u8]) -> Option<ClientFirst<'_>> {
        let (header, bare) = gs2::split(str::from_utf8(token).ok()?)?;
        let mut attributes = bare.split(',');
        let user = gs2::decode_name(attributes.next()?.strip_prefix("n=")?)?;
        let nonce = nonce(attributes.next()?).filter(|nonce| nonce.len() <= NONCE_MAX)?;
        let mut is_token = false;
        for attribute in attributes {
            if let ("tokenauth", value) = extension(attribute)? {
                is_token = value.eq_ignore_ascii_case("true");
            }
        }
        Some(ClientFirst { header, bare, user, nonce, is_token })
    }
}

impl ServerFirst<'_> {
    pub fn parse(token: &str) -> Option<ServerFirst<'_>> {
        let mut attributes = token.split(',');
        let nonce = nonce(attributes.next()?)?;
        let salt = base64::decode(attributes.next()?.strip_prefix("s=")?)?;
        let iterations = attributes.next()?.strip_prefix("i=")?.parse().ok()?;
        are_extensions(attributes).then_some(ServerFirst { nonce, salt, iterations })
    }
}

impl ClientFinal<'_> {
    pub fn parse(token: &[u8]) -> Option<ClientFinal<'_>> {
        let (without_proof, proof) = str::from_utf8(token).ok()?.rsplit_once(',')?;
        let proof = base64::decode(proof.strip_prefix("p=")?)?;
        let mut attributes = without_proof.split(',');
        let channel_binding = base64::decode(attributes.next()?.strip_prefix("c=")?)?;
        let nonce = nonce(attributes.next()?)?;
        are_extensions(attributes).then_some(ClientFinal { without_proof, channel_binding, nonce, proof })
    }
}

impl ServerFinal<'_> {
    pub fn parse(token: &[u8]) -> Option<ServerFinal<'_>> {
        match str::from_utf8(token).ok()?.split(',').next()?.split_once('=')? {
            ("v", signature) => base64::decode(signature).map(ServerFinal::Signature),
            ("e", error) => Some(ServerFinal::Error(error)),
            _ => None,
        }
    }
}

fn nonce(attribute: &str) -> Option<&str> {
    let nonce = attribute.strip_prefix("r=")?;
    (!nonce.is_empty() && nonce.bytes().all(|byte| byte.is_ascii_graphic())).then_some(nonce)
}

fn extension(attribute: &str) -> Option<(&str, &str)> {
    let (name, value) = attribute.split_once('=')?;
    let is_name = !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphabetic());
    let is_value = !value.is_empty() && value.bytes().all(|byte| matches!(byte, 1..=0x7f));
    (is_name && is_value).then_some((name, value))
}

fn are_extensions<'a>(mut attributes: impl Iterator<Item = &'a str>) -> bool {
    attributes.all(|attribute| extension(attribute).is_some())
}

/// A nonce of letters and digits only, like Kafka's.
pub fn new_nonce(rng: &mut dyn Rng) -> String {
    (0..NONCE_WORDS).map(|_| format!("{:016x}", rng.next_u64())).collect()
}

/// A proof from a key and a signature, and the key from the proof and the signature.
pub fn xor(one: &[u8], other: &[u8]) -> Vec<u8> {
    one.iter().zip(other).map(|(a, b)| a ^ b).collect()
}
