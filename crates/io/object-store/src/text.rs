//! Encodings of text in requests and messages.

use std::hash::{BuildHasher, RandomState};

// Signature Version 4 requires exactly this encoding.
pub use klamm_base::percent::encode;
use ring::digest::{SHA256, digest};

/// Maximum number of characters that a message quotes from a response.
const QUOTED_CHARS_MAX: usize = 300;

/// Whether the text is not empty, and has only ASCII letters, digits and these marks.
pub fn is_name(text: &str, punctuation: &str) -> bool {
    !text.is_empty() && text.chars().all(|char| char.is_ascii_alphanumeric() || punctuation.contains(char))
}

/// Lower case.
pub fn hex(bytes: &[u8]) -> String {
    let digits = bytes.iter().flat_map(|byte| [byte >> 4, byte & 15]);
    digits.map(|digit| char::from(b"0123456789abcdef"[usize::from(digit)])).collect()
}

pub fn sha256_hex(bytes: &[u8]) -> String {
    hex(digest(&SHA256, bytes).as_ref())
}

/// A number that differs between calls and processes. It is not fit for secrets.
pub fn random() -> u64 {
    RandomState::new().hash_one(0)
}

/// Like [`encode`], but keeps slashes.
pub fn encode_path(text: &str) -> String {
    text.split('/').map(encode).collect::<Vec<_>>().join("/")
}

/// A query or a form, sorted by name.
pub fn encode_query(parameters: &[(&str, String)]) -> String {
    let mut parameters: Vec<_> = parameters.iter().collect();
    parameters.sort_by(|a, b| a.0.cmp(b.0));
    parameters.iter().map(|(name, value)| format!("{name}={}", encode(value))).collect::<Vec<_>>().join("&")
}

/// Makes text of a server fit for one line of the log, without the secrets that it may repeat.
pub fn quote(text: &str, secrets: &[&str]) -> String {
    let secrets = secrets.iter().filter(|secret| !secret.is_empty());
    let text = secrets.fold(text.to_owned(), |text, secret| text.replace(secret, "[hidden]"));
    let chars = text.trim().trim_end_matches('.').chars().take(QUOTED_CHARS_MAX);
    chars.map(|char| if char.is_control() { ' ' } else { char }).collect()
}
