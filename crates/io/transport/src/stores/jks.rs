//! Java's own store format: a list of entries, and a hash of them and the password.

use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, SHA1_OUTPUT_LEN, digest};
use rustls::pki_types::CertificateDer;

use super::contents::{Contents, KeyEntry, StoredKey};
use super::encryption::utf_16;
use super::fault::StoreFault;

pub const MAGIC: &[u8] = &[0xfe, 0xed, 0xfe, 0xed];

/// First bytes of the variant JCEKS, which contains serialized Java objects.
pub const JCEKS_MAGIC: &[u8] = &[0xce; 4];

const MALFORMED: StoreFault = StoreFault::Malformed("JKS");

/// Hashed between the password and the entries.
const SALT: &[u8] = b"Mighty Aphrodite";

const KEY_ENTRY: usize = 1;
const CERTIFICATE_ENTRY: usize = 2;

/// Without a password the hash is not checked, as in Java.
pub fn parse(bytes: &[u8], password: Option<&str>) -> Result<Contents, StoreFault> {
    let (entries, hash) = bytes.split_last_chunk::<SHA1_OUTPUT_LEN>().ok_or(MALFORMED)?;
    let contents = Reader { rest: entries, version: 0 }.contents().ok_or(MALFORMED)?;
    let expected = |password| digest(&SHA1_FOR_LEGACY_USE_ONLY, &[&utf_16(password), SALT, entries].concat());
    match password {
        Some(password) if expected(password).as_ref() != hash => Err(StoreFault::WrongPassword),
        _ => Ok(contents),
    }
}

struct Reader<'a> {
    rest: &'a [u8],
    version: usize,
}

impl<'a> Reader<'a> {
    fn contents(mut self) -> Option<Contents> {
        self.take(MAGIC.len())?;
        self.version = self.number(4).filter(|version| matches!(version, 1 | 2))?;
        let mut contents = Contents::default();
        for _ in 0..self.number(4)? {
            let kind = self.number(4)?;
            let _alias = self.bytes(2)?;
            let _date = self.take(8)?;
            match kind {
                KEY_ENTRY => {
                    let key = StoredKey::Encrypted(self.bytes(4)?.to_vec());
                    let chain = (0..self.number(4)?).map(|_| self.certificate()).collect::<Option<_>>()?;
                    contents.keys.push(KeyEntry { key, chain });
                }
                CERTIFICATE_ENTRY => contents.trusted.push(self.certificate()?),
                _ => return None,
            }
        }
        Some(contents)
    }

    fn certificate(&mut self) -> Option<CertificateDer<'static>> {
        if self.version == 2 {
            self.bytes(2).filter(|kind| kind == b"X.509")?;
        }
        Some(self.bytes(4)?.to_vec().into())
    }

    /// Bytes after their number, which has `digits` bytes.
    fn bytes(&mut self, digits: usize) -> Option<&'a [u8]> {
        let count = self.number(digits)?;
        self.take(count)
    }

    fn number(&mut self, digits: usize) -> Option<usize> {
        Some(self.take(digits)?.iter().fold(0, |number, digit| number << 8 | usize::from(*digit)))
    }

    fn take(&mut self, count: usize) -> Option<&'a [u8]> {
        self.rest.split_off(..count)
    }
}
