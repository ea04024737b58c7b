//! PEM (RFC 7468). Line ends are not needed, because a properties file turns them into spaces or removes them.

use klamm_base::base64;

use super::contents::{Contents, KeyEntry, StoredKey};
use super::fault::StoreFault;
use crate::x509::der::Der;

const MALFORMED: StoreFault = StoreFault::Malformed("PEM");
const DASHES: &str = "-----";
const BEGIN: &str = "-----BEGIN";

pub fn is_pem(bytes: &[u8]) -> bool {
    bytes.windows(BEGIN.len()).any(|window| window == BEGIN.as_bytes())
}

/// Skips text between the blocks, and blocks of other kinds. All certificates are trusted ones, and the chain of each key.
pub(super) fn parse(bytes: &[u8]) -> Result<Contents, StoreFault> {
    let text = text_of(bytes);
    let mut keys = Vec::new();
    let mut trusted = Vec::new();
    for block in text.split(BEGIN).skip(1) {
        let (label, rest) = block.split_once(DASHES).ok_or(MALFORMED)?;
        let (body, _) = rest.split_once("-----END").ok_or(MALFORMED)?;
        match label.split_whitespace().collect::<Vec<_>>().join(" ").as_str() {
            "CERTIFICATE" | "X509 CERTIFICATE" | "TRUSTED CERTIFICATE" => {
                // OpenSSL appends its own attributes to a trusted certificate.
                trusted.push(Der(&decode(body)?).element().ok_or(MALFORMED)?.whole.to_vec().into());
            }
            "PRIVATE KEY" => keys.push(StoredKey::Pkcs8(decode(body)?)),
            "ENCRYPTED PRIVATE KEY" => keys.push(StoredKey::Encrypted(decode(body)?)),
            "RSA PRIVATE KEY" => keys.push(StoredKey::Rsa(decode(body)?)),
            "EC PRIVATE KEY" => keys.push(StoredKey::Ec(decode(body)?)),
            _ => {}
        }
    }
    // A second key is enough to refuse a key store, and each has a copy of all certificates.
    let keys = keys.into_iter().take(2).map(|key| KeyEntry { key, chain: trusted.clone() }).collect();
    Ok(Contents { keys, trusted })
}

/// PEM is ASCII, so UTF-16, which PowerShell writes, is the same without its zero bytes.
fn text_of(bytes: &[u8]) -> String {
    let text: String = bytes.iter().filter(|byte| **byte != 0).map(|byte| char::from(*byte)).collect();
    // A line end that an environment variable has kept as two characters.
    text.replace("\\n", "\n")
}

fn decode(body: &str) -> Result<Vec<u8>, StoreFault> {
    if body.contains("DEK-Info") {
        return Err(StoreFault::UnsupportedEncryption("the old encryption of OpenSSL (DEK-Info)".to_owned()));
    }
    base64::decode(&body.split_whitespace().collect::<String>()).ok_or(MALFORMED)
}

pub fn encode(label: &str, bytes: &[u8]) -> String {
    let lines: Vec<String> = bytes.chunks(48).map(base64::encode).collect();
    format!("{BEGIN} {label}{DASHES}\n{}\n{DASHES}END {label}{DASHES}\n", lines.join("\n"))
}
