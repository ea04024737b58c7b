//! Decrypts with a password: PBES2 (RFC 8018), the older methods of PKCS12 (RFC 7292), and that of JKS.

use std::num::NonZeroU32;

use aes::cipher::{Block, BlockCipherDecrypt, KeyInit};
use ring::digest::{self, SHA1_FOR_LEGACY_USE_ONLY as SHA1, SHA1_OUTPUT_LEN};
use ring::pbkdf2;

use super::fault::StoreFault;
use crate::x509::der::{self, Der};

const MALFORMED: StoreFault = StoreFault::Malformed("encrypted as its header says");

/// Maximum number of iterations, as in Java: a damaged number must not keep a thread busy for hours.
const ITERATIONS_MAX: u32 = 5_000_000;

/// What the key derivation of PKCS12 is asked for.
#[derive(Clone, Copy)]
pub enum Derived {
    Key = 1,
    Vector = 2,
    MacKey = 3,
}

#[derive(Clone, Copy)]
enum Cipher {
    /// AES, with the length of the key in bytes.
    Aes(usize),
    TripleDes,
    Rc2(usize),
}

/// Decrypts `data` by `method`, the body of an `AlgorithmIdentifier`. A wrong password is not always noticed here: the
/// result may then be random bytes.
pub fn decrypt(mut method: Der<'_>, data: &[u8], password: &str) -> Result<Vec<u8>, StoreFault> {
    let oid = method.oid().ok_or(MALFORMED)?;
    let cipher = match oid.as_str() {
        "1.3.6.1.4.1.42.2.17.1.1" => return decrypt_jks(data, password),
        "1.2.840.113549.1.5.13" => return decrypt_pbes2(method.sequence().ok_or(MALFORMED)?, data, password),
        "1.2.840.113549.1.12.1.3" => Cipher::TripleDes,
        "1.2.840.113549.1.12.1.5" => Cipher::Rc2(16),
        "1.2.840.113549.1.12.1.6" => Cipher::Rc2(5),
        _ => return Err(unsupported(&oid)),
    };
    let (salt, iterations) = salt_and_iterations(&mut method.sequence().ok_or(MALFORMED)?)?;
    let derive = |what, length| derive_pkcs12(&SHA1, password, salt, iterations, what, length);
    cipher.decrypt(&derive(Derived::Key, cipher.key_length()), &derive(Derived::Vector, 8), data)
}

fn decrypt_pbes2(mut parameters: Der<'_>, data: &[u8], password: &str) -> Result<Vec<u8>, StoreFault> {
    let (derivation, mut of_derivation) = parameters.algorithm().ok_or(MALFORMED)?;
    if derivation != "1.2.840.113549.1.5.12" {
        return Err(unsupported(&derivation));
    }
    let mut of_derivation = of_derivation.sequence().ok_or(MALFORMED)?;
    let (salt, iterations) = salt_and_iterations(&mut of_derivation)?;
    let _key_length = of_derivation.number();
    let hash = match of_derivation.algorithm().map(|(oid, _)| oid).as_deref() {
        None | Some("1.2.840.113549.2.7") => pbkdf2::PBKDF2_HMAC_SHA1,
        Some("1.2.840.113549.2.9") => pbkdf2::PBKDF2_HMAC_SHA256,
        Some("1.2.840.113549.2.10") => pbkdf2::PBKDF2_HMAC_SHA384,
        Some("1.2.840.113549.2.11") => pbkdf2::PBKDF2_HMAC_SHA512,
        Some(other) => return Err(unsupported(other)),
    };
    let (cipher, mut of_cipher) = parameters.algorithm().ok_or(MALFORMED)?;
    let cipher = match cipher.as_str() {
        "2.16.840.1.101.3.4.1.2" => Cipher::Aes(16),
        "2.16.840.1.101.3.4.1.22" => Cipher::Aes(24),
        "2.16.840.1.101.3.4.1.42" => Cipher::Aes(32),
        "1.2.840.113549.3.7" => Cipher::TripleDes,
        other => return Err(unsupported(other)),
    };
    let mut key = vec![0; cipher.key_length()];
    pbkdf2::derive(hash, iterations, salt, password.as_bytes(), &mut key);
    cipher.decrypt(&key, of_cipher.body(der::OCTETS).ok_or(MALFORMED)?, data)
}

/// `data` is a salt, the key combined with a chain of hashes, and a hash of the key.
fn decrypt_jks(data: &[u8], password: &str) -> Result<Vec<u8>, StoreFault> {
    let (salt, rest) = data.split_first_chunk::<SHA1_OUTPUT_LEN>().ok_or(MALFORMED)?;
    let (encrypted, check) = rest.split_last_chunk::<SHA1_OUTPUT_LEN>().ok_or(MALFORMED)?;
    let password = utf_16(password);
    let hash = |bytes: &[u8]| digest::digest(&SHA1, &[&password, bytes].concat()).as_ref().to_vec();
    let stream = std::iter::successors(Some(hash(salt)), |last| Some(hash(last))).flatten();
    let key: Vec<u8> = encrypted.iter().zip(stream).map(|(byte, mask)| byte ^ mask).collect();
    if hash(&key) == check { Ok(key) } else { Err(StoreFault::WrongPassword) }
}

/// The number of iterations is 1 if it is missing.
pub fn salt_and_iterations<'a>(der: &mut Der<'a>) -> Result<(&'a [u8], NonZeroU32), StoreFault> {
    let salt = der.body(der::OCTETS).ok_or(MALFORMED)?;
    let iterations = if der.is_empty() { Some(1) } else { der.number() };
    Ok((
        salt,
        iterations.filter(|count| *count <= ITERATIONS_MAX).and_then(NonZeroU32::new).ok_or(MALFORMED)?,
    ))
}

/// RFC 7292, appendix B.2.
pub fn derive_pkcs12(
    hash: &'static digest::Algorithm,
    password: &str,
    salt: &[u8],
    iterations: NonZeroU32,
    what: Derived,
    length: usize,
) -> Vec<u8> {
    let block = hash.block_len();
    let fill = |bytes: &[u8]| -> Vec<u8> {
        bytes.iter().copied().cycle().take(bytes.len().next_multiple_of(block)).collect()
    };
    let mut input = [fill(salt), fill(&utf_16(&format!("{password}\0")))].concat();
    let mut derived = Vec::new();
    while derived.len() < length {
        let first = digest::digest(hash, &[&vec![what as u8; block][..], &input].concat());
        let last = (1..iterations.get()).fold(first, |last, _| digest::digest(hash, last.as_ref()));
        derived.extend_from_slice(last.as_ref());
        let addend = fill(last.as_ref());
        for number in input.chunks_mut(block) {
            let mut carry = 1;
            for (digit, other) in number.iter_mut().zip(&addend).rev() {
                let sum = u16::from(*digit) + u16::from(*other) + carry;
                *digit = sum as u8;
                carry = sum >> 8;
            }
        }
    }
    derived.truncate(length);
    derived
}

pub fn utf_16(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_be_bytes).collect()
}

pub fn unsupported(oid: &str) -> StoreFault {
    StoreFault::UnsupportedEncryption(format!("the algorithm {oid}"))
}

impl Cipher {
    fn key_length(self) -> usize {
        match self {
            Cipher::Aes(length) | Cipher::Rc2(length) => length,
            Cipher::TripleDes => 24,
        }
    }

    fn decrypt(self, key: &[u8], vector: &[u8], data: &[u8]) -> Result<Vec<u8>, StoreFault> {
        match self {
            Cipher::Aes(16) => decrypt_cbc::<aes::Aes128Dec>(key, vector, data),
            Cipher::Aes(24) => decrypt_cbc::<aes::Aes192Dec>(key, vector, data),
            Cipher::Aes(_) => decrypt_cbc::<aes::Aes256Dec>(key, vector, data),
            Cipher::TripleDes => decrypt_cbc::<des::TdesEde3>(key, vector, data),
            Cipher::Rc2(_) => decrypt_cbc::<rc2::Rc2>(key, vector, data),
        }
    }
}

/// CBC with the padding of PKCS7.
fn decrypt_cbc<C: BlockCipherDecrypt + KeyInit>(
    key: &[u8],
    vector: &[u8],
    data: &[u8],
) -> Result<Vec<u8>, StoreFault> {
    let cipher = C::new_from_slice(key).map_err(|_| MALFORMED)?;
    let size = C::block_size();
    if vector.len() != size || !data.len().is_multiple_of(size) {
        return Err(MALFORMED);
    }
    let mut plain = Vec::with_capacity(data.len());
    for (encrypted, previous) in data.chunks(size).zip([vector].into_iter().chain(data.chunks(size))) {
        let mut block: Block<C> = encrypted.iter().copied().collect();
        cipher.decrypt_block(&mut block);
        plain.extend(block.iter().zip(previous).map(|(byte, mask)| byte ^ mask));
    }
    let padding = plain.last().copied().ok_or(MALFORMED)?;
    if !(1..=size).contains(&padding.into()) || !plain.ends_with(&vec![padding; padding.into()]) {
        return Err(StoreFault::WrongPassword);
    }
    plain.truncate(plain.len() - usize::from(padding));
    Ok(plain)
}
