//! The fields of a certificate (RFC 5280, 4.1). The other side sends these bytes before it is authenticated.

use std::net::IpAddr;

use super::der::{self, Der, is_true};
use super::fault::CertificateFault;
use super::name::Name;
use super::policies::{self, Policies};
use super::time;

const KEY_USAGE: &str = "2.5.29.15";
const ALTERNATIVE_NAMES: &str = "2.5.29.17";
const BASIC_CONSTRAINTS: &str = "2.5.29.19";
const NAME_CONSTRAINTS: &str = "2.5.29.30";
const LIST_POINTS: &str = "2.5.29.31";
const EXTENDED_KEY_USAGE: &str = "2.5.29.37";
const NETSCAPE_TYPE: &str = "2.16.840.1.113730.1.1";

/// `digitalSignature`, `keyCertSign` and `cRLSign` in the first byte of the key usage.
const SIGNS_DATA: u8 = 0x80;
const SIGNS_CERTIFICATES: u8 = 0x04;
const SIGNS_LISTS: u8 = 0x02;

pub const DNS_NAME: u8 = der::implicit(2);
pub const URI: u8 = der::implicit(6);
pub const IP_ADDRESS: u8 = der::implicit(7);

/// What a certificate is presented for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    Server,
    Client,
}

pub struct Certificate<'a> {
    pub bytes: &'a [u8],
    /// What the issuer has signed.
    pub signed: &'a [u8],
    /// The body of the `AlgorithmIdentifier`.
    pub signature_algorithm: &'a [u8],
    pub signature: &'a [u8],
    /// 1 to 3.
    pub version: u32,
    pub serial_number: &'a [u8],
    pub issuer: Name<'a>,
    pub subject: Name<'a>,
    /// Seconds since 1970, both inclusive.
    pub not_before: i64,
    pub not_after: i64,
    /// The whole `SubjectPublicKeyInfo`.
    pub public_key: &'a [u8],
    pub extensions: Extensions<'a>,
}

#[derive(Default)]
pub struct Extensions<'a> {
    pub is_authority: bool,
    /// Maximum number of authorities below this one.
    pub authorities_below_max: Option<u32>,
    /// Tag and value of each.
    pub alternative_names: Vec<(u8, &'a [u8])>,
    pub name_constraints: Option<Der<'a>>,
    pub policies: Policies,
    /// Where complete revocation lists are.
    pub list_urls: Vec<&'a str>,
    pub has_unknown_critical: bool,
    pub has_critical_names: bool,
    key_usage: Option<u8>,
    netscape_type: Option<u8>,
    purposes: Option<Vec<String>>,
}

impl<'a> Certificate<'a> {
    pub fn parse(bytes: &'a [u8]) -> Option<Certificate<'a>> {
        let mut outer = Der(bytes);
        let mut parts = outer.sequence()?;
        let signed = parts.element().filter(|signed| signed.tag == der::SEQUENCE)?;
        let signature_algorithm = parts.body(der::SEQUENCE)?;
        let signature = parts.bits()?;
        let mut fields = Der(signed.body);
        let version = match fields.nested(der::explicit(0)) {
            Some(mut version) => version.number().filter(|number| *number < 3)? + 1,
            None => 1,
        };
        let serial_number = fields.body(der::INTEGER)?;
        fields.body(der::SEQUENCE).filter(|signed_algorithm| *signed_algorithm == signature_algorithm)?;
        let issuer = Name(fields.body(der::SEQUENCE)?);
        let mut validity = fields.sequence()?;
        let not_before = time::read(&mut validity)?;
        let not_after = time::read(&mut validity)?;
        let subject = Name(fields.body(der::SEQUENCE)?);
        let public_key = fields.element()?.whole;
        let _unique_ids = (fields.body(der::implicit(1)), fields.body(der::implicit(2)));
        let extensions = match fields.nested(der::explicit(3)) {
            Some(mut extensions) => Extensions::parse(extensions.sequence().filter(|_| version == 3)?)?,
            None => Extensions::default(),
        };
        // RFC 5280 allows an empty subject only with critical alternative names.
        let is_named = !subject.0.is_empty() || extensions.has_critical_names;
        (is_named && fields.is_empty() && parts.is_empty() && outer.is_empty()).then_some(Certificate {
            bytes,
            serial_number,
            signed: signed.whole,
            signature_algorithm,
            signature,
            version,
            issuer,
            subject,
            not_before,
            not_after,
            public_key,
            extensions,
        })
    }

    /// Whether the extensions allow this certificate to issue others.
    pub fn may_issue(&self) -> bool {
        let extensions = &self.extensions;
        extensions.is_authority && extensions.key_usage.is_none_or(|usage| usage & SIGNS_CERTIFICATES != 0)
    }

    pub fn may_sign_lists(&self) -> bool {
        self.extensions.key_usage.is_none_or(|usage| usage & SIGNS_LISTS != 0)
    }

    pub fn is_self_issued(&self) -> bool {
        self.subject.matches(self.issuer)
    }

    /// Whether key usage and Netscape's certificate type, which Java still checks, allow this side of a handshake.
    pub fn may_sign_handshakes(&self, purpose: Purpose) -> bool {
        let side = if purpose == Purpose::Client { 0x80 } else { 0x40 };
        self.extensions.key_usage.is_none_or(|usage| usage & SIGNS_DATA != 0)
            && self.extensions.netscape_type.is_none_or(|sides| sides & side != 0)
    }

    pub fn check_time(&self, now: i64) -> Result<(), CertificateFault> {
        if now > self.not_after {
            return Err(CertificateFault::Expired { subject: self.subject.shown(), at: self.not_after });
        }
        if now < self.not_before {
            return Err(CertificateFault::NotYetValid {
                subject: self.subject.shown(),
                until: self.not_before,
            });
        }
        Ok(())
    }

    pub fn check_purpose(&self, purpose: Purpose) -> Result<(), CertificateFault> {
        const ANY: &str = "2.5.29.37.0";
        let (oid, name) = match purpose {
            Purpose::Server => ("1.3.6.1.5.5.7.3.1", "serverAuth"),
            Purpose::Client => ("1.3.6.1.5.5.7.3.2", "clientAuth"),
        };
        match &self.extensions.purposes {
            Some(purposes) if !purposes.iter().any(|allowed| allowed == oid || allowed == ANY) => {
                Err(CertificateFault::WrongPurpose { subject: self.subject.shown(), missing: name })
            }
            _ => Ok(()),
        }
    }

    /// The alternative names that are host names.
    pub fn host_names(&self) -> impl Iterator<Item = String> {
        let names = self.extensions.alternative_names.iter().filter(|(tag, _)| *tag == DNS_NAME);
        names.map(|(_, name)| String::from_utf8_lossy(name).into_owned())
    }

    /// The alternative names that are IP addresses.
    pub fn addresses(&self) -> impl Iterator<Item = IpAddr> {
        let names = self.extensions.alternative_names.iter().filter(|(tag, _)| *tag == IP_ADDRESS);
        names.filter_map(|&(_, bytes)| {
            let long = <[u8; 16]>::try_from(bytes).map(IpAddr::from);
            long.or_else(|_| <[u8; 4]>::try_from(bytes).map(IpAddr::from)).ok()
        })
    }
}

impl<'a> Extensions<'a> {
    fn parse(mut list: Der<'a>) -> Option<Extensions<'a>> {
        let mut extensions = Extensions::default();
        let mut seen = Vec::new();
        while !list.is_empty() {
            let (oid, is_critical, value) = list.extension()?;
            extensions.has_critical_names |= is_critical && oid == ALTERNATIVE_NAMES;
            match extensions.read(&oid, value)? {
                true if seen.contains(&oid) => return None,
                true => seen.push(oid),
                false => extensions.has_unknown_critical |= is_critical,
            }
        }
        Some(extensions)
    }

    /// Returns whether the extension is known.
    fn read(&mut self, oid: &str, mut value: Der<'a>) -> Option<bool> {
        match oid {
            KEY_USAGE => self.key_usage = Some(first_bits(value)?),
            NETSCAPE_TYPE => self.netscape_type = Some(first_bits(value)?),
            BASIC_CONSTRAINTS => {
                let mut constraints = value.sequence()?;
                self.is_authority = is_true(constraints.body(der::BOOLEAN));
                if !constraints.is_empty() {
                    self.authorities_below_max = Some(constraints.number()?);
                }
            }
            ALTERNATIVE_NAMES => {
                let mut names = value.sequence()?;
                while !names.is_empty() {
                    self.alternative_names.push(names.element().map(|name| (name.tag, name.body))?);
                }
            }
            EXTENDED_KEY_USAGE => {
                let mut oids = value.sequence()?;
                let purposes = self.purposes.insert(Vec::new());
                while !oids.is_empty() {
                    purposes.push(oids.oid()?);
                }
            }
            NAME_CONSTRAINTS => self.name_constraints = Some(value.sequence()?),
            policies::POLICIES | policies::MAPPINGS | policies::CONSTRAINTS | policies::INHIBIT_ANY => {
                self.policies.read(oid, value)?;
            }
            LIST_POINTS => {
                let mut points = value.sequence().unwrap_or(Der(&[]));
                while let Some(mut point) = points.sequence() {
                    // Further fields restrict the reasons, or name another issuer.
                    let name = point.nested(der::explicit(0)).filter(|_| point.is_empty());
                    self.list_urls.extend(name.map(urls_of).unwrap_or_default());
                }
            }
            _ => return Some(false),
        }
        Some(true)
    }
}

/// The first eight bits of a bit string.
fn first_bits(mut value: Der<'_>) -> Option<u8> {
    Some(value.body(der::BITS)?.get(1).copied().unwrap_or(0))
}

/// The URLs in a `DistributionPointName`.
pub fn urls_of(mut name: Der<'_>) -> Vec<&str> {
    let mut names = name.nested(der::explicit(0)).unwrap_or(Der(&[]));
    let all = std::iter::from_fn(|| names.element()).filter(|name| name.tag == URI);
    all.filter_map(|name| str::from_utf8(name.body).ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::x509::der::{BITS, BOOLEAN, INTEGER, OCTETS, OID, SEQUENCE, SET, UTF8, encode};

    const COMMON_NAME: &[u8] = &[0x55, 4, 3];
    const UNIT: &[u8] = &[0x55, 4, 11];
    const ED25519: &[u8] = &[0x2b, 0x65, 0x70];

    /// The parts in which the certificates of the tests differ.
    struct Parts {
        not_before: &'static [u8],
        /// The attributes of the subject's only part, each with its type, the tag of its value, and the value.
        attributes: Vec<(&'static [u8], u8, &'static [u8])>,
        extension: Vec<u8>,
    }

    fn usual() -> Parts {
        let attributes = vec![(COMMON_NAME, UTF8, &b"ann"[..])];
        Parts { not_before: b"200101000000Z", attributes, extension: authority(0xff) }
    }

    fn extension(oid: &[u8], value: &[u8]) -> Vec<u8> {
        encode(SEQUENCE, &[&encode(OID, &[oid]), &encode(OCTETS, &[&encode(SEQUENCE, &[value])])])
    }

    fn authority(truth: u8) -> Vec<u8> {
        extension(&[0x55, 29, 19], &encode(BOOLEAN, &[&[truth]]))
    }

    /// Key and signature are zeros, because nothing verifies them here.
    fn certificate(parts: &Parts) -> Vec<u8> {
        let attribute = |(kind, tag, value): &(&[u8], u8, &[u8])| {
            encode(SEQUENCE, &[&encode(OID, &[kind]), &encode(*tag, &[value])])
        };
        let attributes: Vec<u8> = parts.attributes.iter().flat_map(attribute).collect();
        let name = encode(SEQUENCE, &[&encode(SET, &[&attributes])]);
        let algorithm = encode(SEQUENCE, &[&encode(OID, &[ED25519])]);
        let validity = encode(SEQUENCE, &[&encode(0x17, &[parts.not_before]), &time::encode(1 << 31)]);
        let key = encode(SEQUENCE, &[&algorithm, &encode(BITS, &[&[0; 33]])]);
        let version = encode(der::explicit(0), &[&encode(INTEGER, &[&[2]])]);
        let serial_number = encode(INTEGER, &[&[1]]);
        let extensions = encode(der::explicit(3), &[&encode(SEQUENCE, &[&parts.extension])]);
        let signed = encode(
            SEQUENCE,
            &[&version, &serial_number, &algorithm, &name, &validity, &name, &key, &extensions],
        );

        encode(SEQUENCE, &[&signed, &algorithm, &encode(BITS, &[&[0; 65]])])
    }

    /// Java 17 reads all of these, with the same results. Stricter parsers refuse or change them (ADR 0007).
    #[test]
    fn certificates_that_java_reads_are_read() {
        let subject = |parts: &Parts| Certificate::parse(&certificate(parts))?.subject.rfc_2253();
        assert_eq!(subject(&usual()).as_deref(), Some("CN=ann"));

        let unsorted = vec![(UNIT, UTF8, &b"shop"[..]), (COMMON_NAME, UTF8, b"ann")];
        assert_eq!(subject(&Parts { attributes: unsorted, ..usual() }).as_deref(), Some("OU=shop+CN=ann"));

        let universal = vec![(COMMON_NAME, 0x1c, &b"\0\0\0a"[..])];
        assert_eq!(subject(&Parts { attributes: universal, ..usual() }).as_deref(), Some("CN=#1c0400000061"));

        let early = certificate(&Parts { not_before: b"691231235959Z", ..usual() });
        assert_eq!(Certificate::parse(&early).map(|read| read.not_before), Some(-1));

        let lax = certificate(&Parts { extension: authority(1), ..usual() });
        assert!(Certificate::parse(&lax).is_some_and(|read| read.may_issue()));

        // A policy whose identifier is made from a UUID.
        let oid = encode(OID, &[&[0x69, 0x83], &[0xff; 17], &[0x7f]]);
        let policy = extension(&[0x55, 29, 32], &encode(SEQUENCE, &[&oid]));
        assert!(subject(&Parts { extension: policy, ..usual() }).is_some());
    }
}
