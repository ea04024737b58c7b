//! The expected results are those of Java 17.0.15, except for anchors and for what an exclusion refuses as a precaution.

use super::*;
use crate::x509::certificate::Extensions;

const PERMITTED: u8 = der::explicit(0);
const EXCLUDED: u8 = der::explicit(1);
const COMMON_NAME: &[u8] = &[0x55, 4, 3];
const ORGANIZATION: &[u8] = &[0x55, 4, 10];
const EMAIL_ADDRESS: &[u8] = &[0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 1, 9, 1];
const IA5: u8 = 0x16;
const UNIVERSAL: u8 = 0x1c;
const TEN: &[u8] = &[10, 0, 0, 0, 255, 0, 0, 0];

/// A certificate below an authority with one constraint.
#[derive(Default)]
struct Case {
    constraints: Vec<u8>,
    subject: Vec<u8>,
    alternatives: Vec<(u8, &'static [u8])>,
    is_critical: bool,
    is_anchor: bool,
}

fn below(list: u8, tag: u8, base: &[u8]) -> Case {
    let subtree = der::encode(der::SEQUENCE, &[&der::encode(tag, &[base])]);
    Case { constraints: der::encode(list, &[&subtree]), ..Case::default() }
}

/// A part of a distinguished name.
fn part(oid: &[u8], tag: u8, value: &[u8]) -> Vec<u8> {
    let attribute =
        der::encode(der::SEQUENCE, &[&der::encode(der::OID, &[oid]), &der::encode(tag, &[value])]);
    der::encode(der::SET, &[&attribute])
}

fn certificate<'a>(subject: &'a [u8], extensions: Extensions<'a>) -> Certificate<'a> {
    Certificate {
        bytes: &[],
        signed: &[],
        signature_algorithm: &[],
        signature: &[],
        version: 3,
        serial_number: &[],
        issuer: Name(&[]),
        subject: Name(subject),
        not_before: 0,
        not_after: 0,
        public_key: &[],
        extensions,
    }
}

impl Case {
    fn subject(mut self, oid: &[u8], tag: u8, value: &[u8]) -> Case {
        self.subject.extend(part(oid, tag, value));
        self
    }

    fn alternative(mut self, tag: u8, name: &'static [u8]) -> Case {
        self.alternatives.push((tag, name));
        self
    }

    fn is_allowed(&self) -> bool {
        let mut of_issuer = Extensions::default();
        of_issuer.name_constraints = Some(Der(&self.constraints));
        let mut own = Extensions::default();
        own.alternative_names = self.alternatives.clone();
        own.has_critical_names = self.is_critical;
        let rules = Rules { with_common_name: true, is_anchor: self.is_anchor };
        allow(&certificate(&[], of_issuer), &certificate(&self.subject, own), rules)
    }
}

#[test]
fn names_are_compared_by_their_kind() {
    for (tag, base, inside, outside) in [
        (DNS_NAME, &b"team.example"[..], &b"a.Team.example"[..], &b"ateam.example"[..]),
        (DNS_NAME, b".example", b"*.example", b"example"),
        (EMAIL, b"team.example", b"ann@team.example", b"team.example@a.team.example"),
        (URI, b"team.example", b"spiffe://team.example:1/a", b"spiffe://team.example@other/a"),
        (IP_ADDRESS, TEN, &[10, 1, 2, 3], &[11, 0, 0, 0]),
        (IP_ADDRESS, &[10, 0, 0, 1], &[10, 0, 0, 1], &[10, 0, 0, 2]),
    ] {
        let is_allowed = |list, name| below(list, tag, base).alternative(tag, name).is_allowed();
        assert!(is_allowed(PERMITTED, inside) && !is_allowed(PERMITTED, outside), "{base:?}");
        assert!(is_allowed(EXCLUDED, outside) && !is_allowed(EXCLUDED, inside), "{base:?}");
    }
}

#[test]
fn an_exclusion_also_refuses_what_may_be_inside() {
    assert_eq!(contains(DNS_NAME, b"secret.example", b"*.example", Comparison::Excluding), Some(true));
    assert_eq!(contains(DNS_NAME, b"secret.example", b"secret.example.", Comparison::Excluding), Some(true));
    assert_eq!(contains(DNS_NAME, b"secret.example", b"", Comparison::Excluding), None);
    assert_eq!(contains(REGISTERED_ID, b"a", b"a", Comparison::Excluding), None);
}

#[test]
fn every_address_in_the_subject_counts() {
    let with = |address: &[u8]| {
        let case = below(PERMITTED, EMAIL, b"team.example").subject(EMAIL_ADDRESS, IA5, address);
        case.subject(EMAIL_ADDRESS, IA5, b"ann@team.example")
    };
    assert!(with(b"boss@team.example").is_allowed());
    assert!(!with(b"boss@other.example").is_allowed());
    assert!(!with(b"\xff@other.example").is_allowed());
    let as_number = below(PERMITTED, EMAIL, b"team.example").subject(EMAIL_ADDRESS, der::INTEGER, &[1]);
    assert!(!as_number.is_allowed());
    let kelvin = "ann@\u{212a}iosk.example".as_bytes();
    assert!(!below(EXCLUDED, EMAIL, b"kiosk.example").subject(EMAIL_ADDRESS, der::UTF8, kelvin).is_allowed());
}

#[test]
fn a_common_name_counts_in_every_spelling() {
    let is_allowed = |name: &str| {
        below(PERMITTED, IP_ADDRESS, TEN).subject(COMMON_NAME, der::UTF8, name.as_bytes()).is_allowed()
    };
    assert_eq!(["010.0.0.1", "10.1", "::ffff:10.0.0.1", "aa:bb:cc:dd:ee:ff"].map(is_allowed), [true; 4]);
    assert_eq!(["011.0.0.1", "11.1", "::ffff:11.0.0.1", "fe00::1%1"].map(is_allowed), [false; 4]);
    let wide = Vec::from_iter("other".chars().flat_map(|letter| u32::from(letter).to_be_bytes()));
    assert!(!below(PERMITTED, DNS_NAME, b"team.example").subject(COMMON_NAME, UNIVERSAL, &wide).is_allowed());
}

#[test]
fn a_uri_without_a_host_is_refused_by_any_constraint_on_uris() {
    for uri in [&b"urn:x://team.example/"[..], b"a://b@c@team.example", b"a://team.example:x/"] {
        assert!(!below(PERMITTED, URI, b"team.example").alternative(URI, uri).is_allowed());
        assert!(!below(EXCLUDED, URI, b"other.example").alternative(URI, uri).is_allowed());
        assert!(below(PERMITTED, DNS_NAME, b"team.example").alternative(URI, uri).is_allowed());
    }
}

#[test]
fn malformed_alternative_names_do_not_hide_the_subject() {
    let with = |common_name: &[u8]| {
        let case = below(PERMITTED, DNS_NAME, b"team.example").subject(COMMON_NAME, der::UTF8, common_name);
        case.alternative(DNS_NAME, b"a.team.example")
    };
    assert!(with(b"other.example").is_allowed());
    assert!(!with(b"other.example").alternative(URI, b"no scheme").is_allowed());
    let inside = with(b"team.example").alternative(URI, b"no scheme");
    assert!(inside.is_allowed());
    assert!(!Case { is_critical: true, ..inside }.is_allowed());
}

#[test]
fn only_an_anchor_tolerates_what_java_refuses() {
    let shop = der::encode(der::SEQUENCE, &[&part(ORGANIZATION, der::UTF8, b"Shop")]);
    assert!(below(PERMITTED, DIRECTORY_NAME, &shop).subject(ORGANIZATION, der::UTF8, b" shop").is_allowed());
    let with_maximum = [der::encode(DNS_NAME, &[b"a"]), der::encode(der::implicit(1), &[&[1]])].concat();
    let with_maximum = der::encode(PERMITTED, &[&der::encode(der::SEQUENCE, &[&with_maximum])]);
    let cases = [
        below(PERMITTED, DIRECTORY_NAME, &shop).subject(ORGANIZATION, IA5, b"Shop"),
        below(PERMITTED, DNS_NAME, b"team.example").alternative(DNS_NAME, b"a.team.example."),
        below(PERMITTED, DNS_NAME, b"").alternative(DNS_NAME, b"a"),
        below(PERMITTED, IP_ADDRESS, &[10, 0, 0, 1, 255, 0, 0, 0]).alternative(IP_ADDRESS, &[10, 0, 0, 1]),
        below(EXCLUDED, URI, b"a://team.example"),
        below(PERMITTED, URI, b".example").alternative(URI, b"spiffe://prod_1.example/ns"),
        Case { constraints: with_maximum, ..Case::default() },
    ];
    for (number, case) in cases.into_iter().enumerate() {
        assert!(!case.is_allowed(), "case {number}");
        assert!(Case { is_anchor: true, ..case }.is_allowed(), "case {number}");
    }
}
