//! Certificate revocation lists, which are downloaded from the addresses in certificates.

use std::sync::LazyLock;

use ring::signature::{Ed25519KeyPair, KeyPair};

use crate::allocation::bounded;
use crate::foreign::x509::certificate::Certificate;
use crate::foreign::x509::der::{self, encode};
use crate::foreign::x509::revocation_list::RevocationList;
use crate::foreign::x509::time;

const URL: &str = "http://ca.example.test/list";
/// The identifier of Ed25519.
const ALGORITHM: &[u8] = &[der::SEQUENCE, 5, der::OID, 3, 0x2b, 101, 112];
/// `CN=ca`
const NAME: &[u8] = b"\x30\x0d\x31\x0b\x30\x09\x06\x03\x55\x04\x03\x0c\x02ca";
const SERIAL_NUMBER: &[u8] = &[der::INTEGER, 1, 7];

/// The key protects nothing.
static KEY: LazyLock<Ed25519KeyPair> =
    LazyLock::new(|| Ed25519KeyPair::from_seed_unchecked(&[1; 32]).expect("a seed of 32 bytes"));

static ISSUER: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let public_key = sequence(&[ALGORITHM, &bits(KEY.public_key().as_ref())]);
    signed(&[SERIAL_NUMBER, ALGORITHM, NAME, &sequence(&[&times()]), NAME, &public_key].concat())
});

/// The input is read as a whole list, and as the fields of one that the issuer has signed.
pub fn run(input: &[u8]) {
    let issuer = Certificate::parse(&ISSUER).expect("a certificate");
    bounded(128 * input.len() + (64 << 10), || {
        assert!(RevocationList::parse(input, URL, &issuer).is_err(), "the issuer has not signed it");
        if let Ok(list) = RevocationList::parse(&signed(input), URL, &issuer) {
            let _ = list.revokes(&issuer, 1_800_000_000);
        }
    });
}

fn sequence(parts: &[&[u8]]) -> Vec<u8> {
    encode(der::SEQUENCE, parts)
}

fn bits(bytes: &[u8]) -> Vec<u8> {
    encode(der::BITS, &[&[0], bytes])
}

fn times() -> Vec<u8> {
    [time::encode(0), time::encode(1 << 32)].concat()
}

fn signed(fields: &[u8]) -> Vec<u8> {
    let body = sequence(&[fields]);
    sequence(&[&body, ALGORITHM, &bits(KEY.sign(&body).as_ref())])
}

/// Fields without extensions, and with an issuing distribution point.
pub fn seeds() -> Vec<Vec<u8>> {
    let entries = sequence(&[&sequence(&[SERIAL_NUMBER, &time::encode(1)])]);
    let plain = [&[der::INTEGER, 1, 1], ALGORITHM, NAME, &times(), &entries].concat();
    let names = encode(der::explicit(0), &[&encode(der::implicit(6), &[URL.as_bytes()])]);
    let scope = sequence(&[&encode(der::explicit(0), &[&names]), &[der::implicit(1), 1, 0xff]]);
    let point = sequence(&[&[der::OID, 3, 0x55, 29, 28], &encode(der::OCTETS, &[&scope])]);
    let extended = [&plain[..], &encode(der::explicit(0), &[&sequence(&[&point])])].concat();
    vec![plain, extended]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_seeds_revoke_the_issuer() {
        let issuer = Certificate::parse(&ISSUER).unwrap();
        for seed in seeds() {
            let list = RevocationList::parse(&signed(&seed), URL, &issuer).unwrap();
            assert_eq!(list.revokes(&issuer, 0), Ok(true));
        }
    }
}
