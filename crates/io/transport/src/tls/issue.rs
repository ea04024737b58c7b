//! Makes keys (ECDSA with P-256) and certificates, for clusters on one machine and for tests.

use std::io;
use std::net::IpAddr;

use klamm_base::calendar::DAY_MS;
use ring::digest::{SHA256, digest};
use ring::rand::{SecureRandom, SystemRandom};
use ring::signature::{ECDSA_P256_SHA256_ASN1_SIGNING as SIGNING, EcdsaKeyPair, KeyPair};
use rustls::pki_types::alg_id;

use crate::stores::pem;
use crate::x509::certificate::{DNS_NAME, IP_ADDRESS};
use crate::x509::der::{self, encode};
use crate::x509::time;

const TRUE: &[u8] = &[der::BOOLEAN, 1, 0xff];

/// The contents of a new certificate.
#[derive(Clone, Debug)]
pub struct Profile {
    /// The only part of the subject.
    pub common_name: String,
    /// Host names and IP addresses.
    pub hosts: Vec<String>,
    pub not_before_ms: i64,
    pub not_after_ms: i64,
    /// Whether it may issue others.
    pub is_authority: bool,
    /// Version 1 has no extensions, so `hosts` and `is_authority` are left out.
    pub is_version_1: bool,
}

impl Profile {
    /// The profile of a server or a client. Valid for ten years, and from a day earlier, because clocks differ.
    pub fn new(common_name: &str, hosts: &[&str], now_ms: i64) -> Profile {
        Profile {
            common_name: common_name.to_owned(),
            hosts: hosts.iter().map(|host| (*host).to_owned()).collect(),
            not_before_ms: now_ms - DAY_MS,
            not_after_ms: now_ms + 3653 * DAY_MS,
            is_authority: false,
            is_version_1: false,
        }
    }

    pub fn authority(common_name: &str, now_ms: i64) -> Profile {
        Profile { is_authority: true, ..Profile::new(common_name, &[], now_ms) }
    }
}

/// A key with its certificate.
pub struct Issued {
    pkcs8: Vec<u8>,
    key: EcdsaKeyPair,
    subject: Vec<u8>,
    certificate: Vec<u8>,
}

impl Issued {
    /// # Errors
    /// The system has no random numbers.
    pub fn self_signed(profile: &Profile) -> io::Result<Issued> {
        Issued::new(profile, None)
    }

    /// A new key with a certificate that this one signs.
    ///
    /// # Errors
    /// The system has no random numbers.
    pub fn issue(&self, profile: &Profile) -> io::Result<Issued> {
        Issued::new(profile, Some(self))
    }

    pub fn certificate_pem(&self) -> String {
        pem::encode("CERTIFICATE", &self.certificate)
    }

    /// The private key as PEM, not encrypted.
    pub fn key_pem(&self) -> String {
        pem::encode("PRIVATE KEY", &self.pkcs8)
    }

    fn new(profile: &Profile, issuer: Option<&Issued>) -> io::Result<Issued> {
        let random = SystemRandom::new();
        let pkcs8 = EcdsaKeyPair::generate_pkcs8(&SIGNING, &random).map_err(failed)?.as_ref().to_vec();
        let key = EcdsaKeyPair::from_pkcs8(&SIGNING, &pkcs8, &random).map_err(failed)?;
        let common_name =
            [encode(der::OID, &[&[0x55, 4, 3]]), encode(der::UTF8, &[profile.common_name.as_bytes()])];
        let subject = sequence(&[&encode(der::SET, &[&sequence(&[&common_name.concat()])])]);
        let mut issued = Issued { pkcs8, key, subject, certificate: Vec::new() };
        let issuer = issuer.unwrap_or(&issued);
        let mut serial_number = [0; 15];
        random.fill(&mut serial_number).map_err(failed)?;
        let signed = issued.signed_part(profile, issuer, &serial_number);
        let signature = issuer.key.sign(&random, &signed).map_err(failed)?;
        issued.certificate =
            sequence(&[&signed, &sequence(&[&alg_id::ECDSA_SHA256]), &bits(signature.as_ref())]);
        Ok(issued)
    }

    fn signed_part(&self, profile: &Profile, issuer: &Issued, serial_number: &[u8]) -> Vec<u8> {
        let validity = [profile.not_before_ms, profile.not_after_ms].map(|ms| time::encode(ms / 1000));
        let fields = [
            encode(der::INTEGER, &[&[1], serial_number]),
            sequence(&[&alg_id::ECDSA_SHA256]),
            issuer.subject.clone(),
            sequence(&[&validity.concat()]),
            self.subject.clone(),
            sequence(&[&sequence(&[&alg_id::ECDSA_P256]), &bits(self.key.public_key().as_ref())]),
        ];
        if profile.is_version_1 {
            return sequence(&[&fields.concat()]);
        }
        let version = encode(der::explicit(0), &[&[der::INTEGER, 1, 2]]);
        sequence(&[
            &version,
            &fields.concat(),
            &encode(der::explicit(3), &[&self.extensions(profile, issuer)]),
        ])
    }

    /// The extensions, including the key identifiers and the key usage that strict checks, such as Python's, require.
    fn extensions(&self, profile: &Profile, issuer: &Issued) -> Vec<u8> {
        let extension = |number: u8, critical: &[u8], value: &[u8]| {
            sequence(&[&encode(der::OID, &[&[0x55, 29, number]]), critical, &encode(der::OCTETS, &[value])])
        };
        let key_id = |of: &Issued| digest(&SHA256, of.key.public_key().as_ref()).as_ref()[..20].to_vec();
        // Signatures, and for an authority also certificates and revocation lists.
        let (usage, constraints) =
            if profile.is_authority { ([1, 0x86], TRUE) } else { ([7, 0x80], &[][..]) };
        let mut extensions = vec![
            extension(14, &[], &encode(der::OCTETS, &[&key_id(self)])),
            extension(35, &[], &sequence(&[&encode(der::implicit(0), &[&key_id(issuer)])])),
            extension(15, TRUE, &encode(der::BITS, &[&usage])),
            extension(19, TRUE, &sequence(&[constraints])),
        ];
        if !profile.hosts.is_empty() {
            let names: Vec<u8> = profile.hosts.iter().flat_map(|host| alternative_name(host)).collect();
            extensions.push(extension(17, &[], &sequence(&[&names])));
        }
        sequence(&[&extensions.concat()])
    }
}

fn alternative_name(host: &str) -> Vec<u8> {
    match host.parse() {
        Ok(IpAddr::V4(address)) => encode(IP_ADDRESS, &[&address.octets()]),
        Ok(IpAddr::V6(address)) => encode(IP_ADDRESS, &[&address.octets()]),
        Err(_) => encode(DNS_NAME, &[host.as_bytes()]),
    }
}

fn sequence(parts: &[&[u8]]) -> Vec<u8> {
    encode(der::SEQUENCE, parts)
}

fn bits(bytes: &[u8]) -> Vec<u8> {
    encode(der::BITS, &[&[0], bytes])
}

fn failed<E>(_: E) -> io::Error {
    io::Error::other("cannot generate a key: the system has no random numbers")
}
