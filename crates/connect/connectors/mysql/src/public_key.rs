//! Checks the RSA key with which a password is encrypted.
//!
//! `mysql_common` panics if a key is cut off or too short for the password. Without TLS, anyone on the way can send one.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

// The tags of DER.
const INTEGER: u8 = 0x02;
const BIT_STRING: u8 = 0x03;
const SEQUENCE: u8 = 0x30;

/// The zero after the password, and the padding of OAEP with SHA-1.
const PADDING_BYTES: usize = 1 + 42;
/// Maximum sizes of the numbers, which bound the time for the encryption.
const MODULUS_BYTES_MAX: usize = 2_048;
const EXPONENT_BYTES_MAX: usize = 8;

/// Whether each public key in a text of PEM can encrypt the password. The library itself refuses a text without a key.
pub fn can_encrypt(pem: &[u8], password: &str) -> bool {
    let pem = String::from_utf8_lossy(pem);
    pem.split("-----BEGIN ").skip(1).all(|section| {
        let size = match section.split_once("-----") {
            Some(("RSA PUBLIC KEY", rest)) => decode(rest).and_then(|der| block_bytes(&der)),
            Some(("PUBLIC KEY", rest)) => decode(rest).and_then(|der| block_bytes(inner_key(&der)?)),
            _ => return true,
        };
        size.is_some_and(|size| size >= password.len() + PADDING_BYTES)
    })
}

/// Decodes the lines before the end of a section.
fn decode(lines: &str) -> Option<Vec<u8>> {
    let (content, _) = lines.split_once('-')?;
    STANDARD.decode(content.split_ascii_whitespace().collect::<String>()).ok()
}

/// The key in a `SubjectPublicKeyInfo` (RFC 5280).
fn inner_key(mut der: &[u8]) -> Option<&[u8]> {
    let mut fields = take(&mut der, SEQUENCE)?;
    let _algorithm = take(&mut fields, SEQUENCE)?;
    // The first byte is the number of unused bits.
    take(&mut fields, BIT_STRING)?.strip_prefix(&[0])
}

/// The size of the block that an `RSAPublicKey` (RFC 8017) encrypts, as the library calculates it.
fn block_bytes(mut der: &[u8]) -> Option<usize> {
    let mut fields = take(&mut der, SEQUENCE)?;
    let modulus_bits = bits(take(&mut fields, INTEGER)?);
    let exponent_bits = bits(take(&mut fields, INTEGER)?);
    let is_bounded = modulus_bits <= 8 * MODULUS_BYTES_MAX && exponent_bits <= 8 * EXPONENT_BYTES_MAX;
    is_bounded.then_some((modulus_bits + 6) / 8)
}

/// Number of bits of a big-endian number, without its leading zeros.
fn bits(number: &[u8]) -> usize {
    let first = number.iter().position(|byte| *byte != 0);
    first.map_or(0, |index| 8 * (number.len() - index) - number[index].leading_zeros() as usize)
}

/// Removes an element with this tag, and returns its content.
fn take<'a>(der: &mut &'a [u8], tag: u8) -> Option<&'a [u8]> {
    let (length, rest) = match der.strip_prefix(&[tag])? {
        [length @ 0..=0x7f, rest @ ..] | [0x81, length, rest @ ..] => (usize::from(*length), rest),
        [0x82, high, low, rest @ ..] => (usize::from(u16::from_be_bytes([*high, *low])), rest),
        _ => return None,
    };
    *der = rest;
    der.split_off(..length)
}

#[cfg(test)]
mod tests {
    use mysql_common::packets::AuthPlugin;

    use super::*;
    use crate::Error;
    use crate::login::{Credentials, Login};

    /// A key of 2,048 bits in the form that servers send, and where its `RSAPublicKey` begins.
    fn key() -> (Vec<u8>, usize) {
        let info =
            b"\x30\x82\x01\x22\x30\x0d\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x01\x01\x05\0\x03\x82\x01\x0f\0";
        let key = [&info[..], b"\x30\x82\x01\x0a\x02\x82\x01\x01\0", &[0xc5; 256], b"\x02\x03\x01\0\x01"];
        (key.concat(), info.len())
    }

    /// The size of the encrypted password, with a key from the server or from a file.
    fn encrypt(label: &str, der: &[u8], password: &str, is_in_file: bool) -> Result<usize, Error> {
        let pem = format!("-----BEGIN {label}-----\n{}\n-----END {label}-----\n", STANDARD.encode(der));
        let credentials = Credentials {
            password,
            is_encrypted: false,
            public_key: is_in_file.then(|| pem.clone().into_bytes()),
            retrieves_public_key: true,
            nonce: vec![7; 20],
        };
        let mut login = Login::new(credentials, &AuthPlugin::CachingSha2Password)?;
        login.first_response()?;
        let mut response = login.respond(b"\x01\x04")?;
        if !is_in_file {
            response = login.respond(format!("\x01{pem}").as_bytes())?;
        }
        Ok(response.unwrap().len())
    }

    #[test]
    fn a_key_that_is_cut_off_is_refused() {
        let (key, inner_start) = key();
        for (label, der) in [("PUBLIC KEY", &key[..]), ("RSA PUBLIC KEY", &key[inner_start..])] {
            for is_in_file in [false, true] {
                assert_eq!(encrypt(label, der, "secret", is_in_file), Ok(256));
                for length in 0..der.len() {
                    assert!(encrypt(label, &der[..length], "secret", is_in_file).is_err(), "{length}");
                }
            }
        }
    }

    #[test]
    fn a_damaged_file_stops_only_the_logins_that_use_it() {
        let begins = |plugin| {
            let credentials = Credentials {
                password: "secret",
                is_encrypted: false,
                public_key: Some(b"-----BEGIN PUBLIC KEY-----\nMA==\n-----END PUBLIC KEY-----\n".to_vec()),
                retrieves_public_key: false,
                nonce: vec![7; 20],
            };
            Login::new(credentials, &plugin).unwrap().first_response().is_ok()
        };
        assert!(begins(AuthPlugin::MysqlNativePassword));
        assert!(begins(AuthPlugin::CachingSha2Password));
        assert!(!begins(AuthPlugin::Sha256Password));
    }

    #[test]
    fn a_key_that_is_too_short_for_the_password_is_refused() {
        let (key, _) = key();
        assert_eq!(encrypt("PUBLIC KEY", &key, &"p".repeat(213), false), Ok(256));
        assert!(encrypt("PUBLIC KEY", &key, &"p".repeat(214), false).is_err());
        assert!(encrypt("RSA PUBLIC KEY", b"\x30\x06\x02\x01\x05\x02\x01\x03", "secret", false).is_err());
    }
}
