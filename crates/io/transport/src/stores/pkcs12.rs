//! PKCS12 (RFC 7292): bags of keys and certificates, in parts that may be encrypted, with a MAC over all.

use ring::hmac;
use rustls::pki_types::CertificateDer;

use super::contents::{Contents, KeyEntry, StoredKey};
use super::encryption::{self, Derived};
use super::fault::StoreFault;
use crate::x509::certificate::Certificate;
use crate::x509::der::{self, Der};

const MALFORMED: StoreFault = StoreFault::Malformed("JKS or PKCS12");

const DATA: &str = "1.2.840.113549.1.7.1";
const ENCRYPTED_DATA: &str = "1.2.840.113549.1.7.6";
const KEY_BAG: &str = "1.2.840.113549.1.12.10.1.1";
const ENCRYPTED_KEY_BAG: &str = "1.2.840.113549.1.12.10.1.2";
const CERTIFICATE_BAG: &str = "1.2.840.113549.1.12.10.1.3";
/// The attribute that links a key with its certificate.
const KEY_ID: &str = "1.2.840.113549.1.9.21";
/// The attribute with which keytool marks a trusted certificate.
const TRUSTED: &str = "2.16.840.1.113894.746875.1.1";

#[derive(Default)]
struct Attributes {
    key_id: Option<Vec<u8>>,
    is_trusted: bool,
}

#[derive(Default)]
struct Bags {
    keys: Vec<(StoredKey, Attributes)>,
    certificates: Vec<(CertificateDer<'static>, Attributes)>,
}

/// Without a password the MAC is not checked, as in Java, and encrypted parts are tried with the empty one.
pub fn parse(bytes: &[u8], password: Option<&str>) -> Result<Contents, StoreFault> {
    let (data, mac) = outer_parts(bytes).ok_or(MALFORMED)?;
    if let (Some(mac), Some(password)) = (mac, password) {
        check_mac(mac, data, password)?;
    }
    let mut parts = Der(data).sequence().ok_or(MALFORMED)?;
    let mut bags = Bags::default();
    while !parts.is_empty() {
        let (kind, mut content) = content(&mut parts).ok_or(MALFORMED)?;
        match kind.as_str() {
            DATA => content.body(der::OCTETS).and_then(|plain| bags.read(plain)).ok_or(MALFORMED)?,
            ENCRYPTED_DATA => {
                let (method, encrypted) = encrypted_data(content).ok_or(MALFORMED)?;
                let plain = encryption::decrypt(method, encrypted, password.unwrap_or_default());
                match plain.and_then(|plain| bags.read(&plain).ok_or(StoreFault::WrongPassword)) {
                    Err(StoreFault::WrongPassword) if password.is_none() => {
                        return Err(StoreFault::NoPassword);
                    }
                    other => other?,
                }
            }
            other => return Err(encryption::unsupported(other)),
        }
    }
    Ok(bags.into_contents())
}

/// The data, and the description of its MAC if it has one.
fn outer_parts(bytes: &[u8]) -> Option<(&[u8], Option<Der<'_>>)> {
    let mut store = Der(bytes).sequence()?;
    store.number().filter(|version| *version == 3)?;
    let (_, mut data) = content(&mut store).filter(|(kind, _)| kind == DATA)?;
    let mac = if store.is_empty() { None } else { Some(store.sequence()?) };
    Some((data.body(der::OCTETS)?, mac))
}

/// A type and a value in `[0]`.
fn content<'a>(der: &mut Der<'a>) -> Option<(String, Der<'a>)> {
    let mut content = der.sequence()?;
    Some((content.oid()?, content.nested(der::explicit(0))?))
}

/// The method and the bytes.
fn encrypted_data(mut content: Der<'_>) -> Option<(Der<'_>, &[u8])> {
    let mut data = content.sequence()?;
    let _version = data.number()?;
    let mut info = data.sequence()?;
    let _kind = info.oid()?;
    Some((info.sequence()?, info.body(der::implicit(0))?))
}

fn check_mac(mut mac: Der<'_>, data: &[u8], password: &str) -> Result<(), StoreFault> {
    let mut info = mac.sequence().ok_or(MALFORMED)?;
    let algorithm = match info.algorithm().ok_or(MALFORMED)?.0.as_str() {
        "1.3.14.3.2.26" => hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY,
        "2.16.840.1.101.3.4.2.1" => hmac::HMAC_SHA256,
        "2.16.840.1.101.3.4.2.2" => hmac::HMAC_SHA384,
        "2.16.840.1.101.3.4.2.3" => hmac::HMAC_SHA512,
        other => return Err(encryption::unsupported(other)),
    };
    let expected = info.body(der::OCTETS).ok_or(MALFORMED)?;
    let (salt, iterations) = encryption::salt_and_iterations(&mut mac)?;
    let hash = algorithm.digest_algorithm();
    let key = encryption::derive_pkcs12(hash, password, salt, iterations, Derived::MacKey, hash.output_len());
    hmac::verify(&hmac::Key::new(algorithm, &key), data, expected).map_err(|_| StoreFault::WrongPassword)
}

impl Attributes {
    fn read(mut set: Der<'_>) -> Option<Attributes> {
        let mut attributes = Attributes::default();
        while !set.is_empty() {
            let mut attribute = set.sequence()?;
            match attribute.oid()?.as_str() {
                KEY_ID => attributes.key_id = Some(attribute.body(der::SET)?.to_vec()),
                TRUSTED => attributes.is_trusted = true,
                _ => {}
            }
        }
        Some(attributes)
    }
}

impl Bags {
    fn read(&mut self, bytes: &[u8]) -> Option<()> {
        let mut bags = Der(bytes).sequence()?;
        while !bags.is_empty() {
            let mut bag = bags.sequence()?;
            let kind = bag.oid()?;
            let value = bag.body(der::explicit(0))?;
            let attributes = Attributes::read(bag.nested(der::SET).unwrap_or(Der(&[])))?;
            match kind.as_str() {
                KEY_BAG => self.keys.push((StoredKey::Pkcs8(value.to_vec()), attributes)),
                ENCRYPTED_KEY_BAG => self.keys.push((StoredKey::Encrypted(value.to_vec()), attributes)),
                CERTIFICATE_BAG => {
                    let certificate = content(&mut Der(value))?.1.body(der::OCTETS)?;
                    self.certificates.push((certificate.to_vec().into(), attributes));
                }
                _ => {}
            }
        }
        Some(())
    }

    /// In a store with keys, certificates without keytool's mark only belong to chains, as in Java. In a store without
    /// keys all are trusted: OpenSSL 3.0 cannot write the mark.
    fn into_contents(mut self) -> Contents {
        let keys = std::mem::take(&mut self.keys);
        let trusted =
            self.certificates.iter().filter(|(_, attributes)| attributes.is_trusted || keys.is_empty());
        let trusted = trusted.map(|(certificate, _)| certificate.clone()).collect();
        let keys = keys.into_iter().map(|(key, attributes)| KeyEntry { key, chain: self.chain(&attributes) });
        Contents { keys: keys.collect(), trusted }
    }

    /// The certificate with the id of the key, or else the first one; then its issuers.
    fn chain(&self, key: &Attributes) -> Vec<CertificateDer<'static>> {
        let own = self
            .certificates
            .iter()
            .find(|(_, attributes)| key.key_id.is_some() && attributes.key_id == key.key_id);
        let mut chain: Vec<_> =
            own.or(self.certificates.first()).map(|(own, _)| own.clone()).into_iter().collect();
        while let Some(issuer) = self.issuer_of_last(&chain) {
            chain.push(issuer.clone());
        }
        chain
    }

    fn issuer_of_last(&self, chain: &[CertificateDer<'_>]) -> Option<&CertificateDer<'static>> {
        let last = Certificate::parse(chain.last()?).filter(|last| last.issuer != last.subject)?;
        let mut others =
            self.certificates.iter().map(|(other, _)| other).filter(|other| !chain.contains(other));
        others.find(|other| Certificate::parse(other).is_some_and(|other| other.subject == last.issuer))
    }
}
