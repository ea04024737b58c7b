//! Key stores and trust stores in PEM, JKS and PKCS12: a part of the target `certificates`.

use crate::allocation::bounded;
use crate::foreign::stores::contents::{Contents, StoredKey};
use crate::foreign::stores::{self, jks, pem, pkcs12};
use crate::foreign::x509::der::Der;
use crate::foreign::x509::trust::Trust;

/// One key with its chain, from `openssl pkcs12 -export -iter 1 -passout pass:`. The second has `-legacy`, the third
/// `-keypbe NONE -certpbe NONE`.
const PKCS12: [&[u8]; 3] = [
    include_bytes!("../../seeds/data/aes.p12"),
    include_bytes!("../../seeds/data/legacy.p12"),
    include_bytes!("../../seeds/data/plain.p12"),
];

/// Each key has its own copy of the certificates.
fn memory_max(len: usize) -> usize {
    len * len / 16 + 128 * len + (1 << 20)
}

/// Whether a number in `bytes` would take seconds as the iterations of a key derivation. Larger ones are refused, and the
/// usual exponent of RSA is smaller.
fn is_slow(bytes: &[u8]) -> bool {
    (0..bytes.len()).any(|at| matches!(Der(&bytes[at..]).number(), Some(70_000..=5_000_000)))
}

/// Every parser gets the bytes. Without a password, the hash of JKS and the MAC of PKCS12 are not checked.
pub fn run(bytes: &[u8]) {
    if is_slow(bytes) {
        return;
    }
    bounded(memory_max(bytes.len()), || {
        let _ = (pem::is_pem(bytes), jks::parse(bytes, Some("")), pkcs12::parse(bytes, Some("")));
        for parsed in [stores::parse_pem(bytes), jks::parse(bytes, None), pkcs12::parse(bytes, None)] {
            let Ok(Contents { keys, trusted }) = parsed else { continue };
            Trust::new(trusted);
            for entry in keys {
                if matches!(&entry.key, StoredKey::Encrypted(key) if is_slow(key)) {
                    continue;
                }
                let message = stores::fault_of_key(entry, "").map(|fault| fault.to_string());
                assert!(!message.iter().any(|text| text.contains(char::is_control)), "{message:?}");
            }
        }
    });
}

/// The files, and their keys and certificates in the other formats.
pub fn seeds() -> Vec<Vec<u8>> {
    let mut seeds = Vec::from(PKCS12.map(<[u8]>::to_vec));
    for entry in PKCS12.iter().flat_map(|file| pkcs12::parse(file, Some("")).expect("a store").keys) {
        let (label, key) = match &entry.key {
            StoredKey::Encrypted(key) => ("ENCRYPTED PRIVATE KEY", key),
            StoredKey::Pkcs8(key) => ("PRIVATE KEY", key),
            StoredKey::Rsa(key) => ("RSA PRIVATE KEY", key),
            StoredKey::Ec(key) => ("EC PRIVATE KEY", key),
        };
        let certificate = &entry.chain[0];
        seeds.push((pem::encode(label, key) + &pem::encode("CERTIFICATE", certificate)).into_bytes());
        seeds.push(as_jks(key, certificate));
    }
    seeds
}

/// A key entry and a certificate entry in version 2, with a wrong hash.
fn as_jks(key: &[u8], certificate: &[u8]) -> Vec<u8> {
    let number = |number: usize| (number as u32).to_be_bytes();
    let sized = |bytes: &[u8]| [&number(bytes.len())[..], bytes].concat();
    // The kind, an alias and a date.
    let entry = |kind| [&number(kind)[..], b"\0\x01a", &[0; 8]].concat();
    let certificate = [&b"\0\x05X.509"[..], &sized(certificate)].concat();
    let of_key = [&entry(1)[..], &sized(key), &number(1), &certificate].concat();
    [jks::MAGIC, &number(2), &number(2), &of_key, &entry(2), &certificate, &[0; 20]].concat()
}
