//! Certificates, which the other side of a TLS handshake sends before it is authenticated.

use crate::Target;
use crate::allocation::bounded;
use crate::foreign::x509::certificate::{Certificate, Purpose};
use crate::foreign::x509::der::{self, encode};
use crate::foreign::x509::{host, time};

pub const TARGET: Target = Target {
    name: "certificates",
    meaning: "X.509 certificates: refused or read; messages about them have no control characters",
    run,
    seeds,
};

/// An attribute of a name takes nine bytes, and a list of its own in memory.
fn memory_max(len: usize) -> usize {
    128 * len + (64 << 10)
}

fn run(input: &[u8]) {
    bounded(memory_max(input.len()), || {
        let Some(certificate) = Certificate::parse(input) else { return };
        if let Some(name) = certificate.subject.rfc_2253() {
            assert!(!name.contains('\0'), "{name:?}");
        }
        let checks = [
            certificate.check_time(1_700_000_000),
            certificate.check_purpose(Purpose::Client),
            host::check(&certificate, "a.example.test"),
            host::check(&certificate, "127.0.0.1"),
        ];
        for message in checks.into_iter().filter_map(Result::err).map(|fault| fault.to_string()) {
            assert!(!message.contains(char::is_control), "{message:?}");
        }
    });
}

fn sequence(parts: &[&[u8]]) -> Vec<u8> {
    encode(der::SEQUENCE, parts)
}

/// Versions 1 and 3, with names in UTF-8, Teletex and UTF-16.
fn seeds() -> Vec<Vec<u8>> {
    let oid = |bytes: &[u8]| encode(der::OID, &[bytes]);
    let extension =
        |number, value: &[u8]| sequence(&[&oid(&[0x55, 29, number]), &encode(der::OCTETS, &[value])]);
    let hosts =
        [encode(der::implicit(2), &[b"*.example.test"]), encode(der::implicit(7), &[&[127, 0, 0, 1]])];
    let extensions = sequence(&[
        &extension(15, &[der::BITS, 2, 1, 0x86]),
        &extension(17, &sequence(&[&hosts.concat()])),
        &extension(19, &sequence(&[&[der::BOOLEAN, 1, 0xff, der::INTEGER, 1, 2]])),
        &extension(37, &sequence(&[&oid(&[0x2b, 6, 1, 5, 5, 7, 3, 2])])),
    ]);
    let (algorithm, validity) =
        (sequence(&[&oid(&[0x2b, 101, 112])]), [time::encode(0), time::encode(1 << 32)]);
    let mut seeds = Vec::new();
    for tag in [der::UTF8, 0x14, 0x1e] {
        let name =
            sequence(&[&encode(der::SET, &[&sequence(&[&oid(&[0x55, 4, 3]), &encode(tag, &[b" a,b"])])])]);
        let parts = [
            &[der::INTEGER, 1, 1][..],
            &algorithm,
            &name,
            &sequence(&[&validity.concat()]),
            &name,
            &algorithm,
        ];
        let version_3 = [
            &[der::explicit(0), 3, der::INTEGER, 1, 2][..],
            &parts.concat(),
            &encode(der::explicit(3), &[&extensions]),
        ];
        for fields in [parts.concat(), version_3.concat()] {
            seeds.push(sequence(&[&sequence(&[&fields]), &algorithm, &[der::BITS, 2, 0, 1]]));
        }
    }
    seeds
}
