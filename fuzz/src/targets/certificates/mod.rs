//! Certificates, which the other side of a TLS handshake sends before it is authenticated, and stores.

mod revocation_lists;
mod stores;

use std::sync::LazyLock;
use std::time::Duration;

use klamm_transport::tls::PrincipalRules;
use rustls::pki_types::{CertificateDer, UnixTime};

use crate::Target;
use crate::allocation::bounded;
use crate::foreign::stores::parse_pem;
use crate::foreign::x509::certificate::{Certificate, Purpose};
use crate::foreign::x509::der::{self, Der, encode};
use crate::foreign::x509::trust::Trust;
use crate::foreign::x509::{host, time};

pub const TARGET: Target = Target {
    name: "certificates",
    meaning: "X.509 certificates, their principals, and stores: only what an authority has signed is trusted",
    run,
    seeds,
};

/// A root, an intermediate authority, and two certificates of that for `ann`: of version 3 and of version 1.
static KNOWN: LazyLock<Vec<CertificateDer<'static>>> =
    LazyLock::new(|| parse_pem(include_bytes!("../../seeds/data/certificates.pem")).expect("PEM").trusted);
static TRUST: LazyLock<Trust> = LazyLock::new(|| Trust::new(KNOWN[..1].to_vec()));
/// A time at which they are valid.
const NOW: Duration = Duration::from_secs(1_800_000_000);

/// With groups, with a look-ahead, which needs backtracking, and with an empty match.
static RULES: LazyLock<PrincipalRules> = LazyLock::new(|| {
    let rules =
        "RULE:^CN=(.*?),OU=services.*$/$1/L,RULE:CN=(?<user>(?!root)[^,]*),.*/${user}/U,RULE:(O=.*|)/<$1>/";
    PrincipalRules::parse(rules).expect("valid rules")
});

/// An attribute of a name takes nine bytes, and a list of its own in memory.
fn memory_max(len: usize) -> usize {
    128 * len + (64 << 10)
}

/// A kind, and then a chain of certificates, a store or a revocation list.
fn run(input: &[u8]) {
    match input {
        [kind, bytes @ ..] if kind % 3 == 1 => stores::run(bytes),
        [kind, bytes @ ..] if kind % 3 == 2 => revocation_lists::run(bytes),
        [_, bytes @ ..] => chain(bytes),
        [] => {}
    }
}

fn chain(bytes: &[u8]) {
    let mut rest = Der(bytes);
    let sent: Vec<CertificateDer<'_>> = std::iter::from_fn(|| Some(rest.element()?.whole.into())).collect();
    let Some((presented, others)) = sent.split_first() else { return };
    fields(presented);
    // Expressions keep caches, so their memory is not counted.
    if let Some(name) = Certificate::parse(presented).and_then(|it| it.subject.rfc_2253()) {
        RULES.principal_of(&name);
    }
    let trust = &*TRUST;
    bounded(memory_max(bytes.len()), || {
        for purpose in [Purpose::Client, Purpose::Server] {
            match trust.check(presented, others, purpose, UnixTime::since_unix_epoch(NOW)) {
                Ok((trusted, _)) => {
                    let mut known = KNOWN.iter().filter_map(|bytes| Certificate::parse(bytes));
                    assert!(known.any(|known| known.signed == trusted.signed), "no authority has signed it");
                }
                Err(fault) => assert!(!fault.to_string().contains(char::is_control), "{fault:?}"),
            }
        }
    });
}

fn fields(input: &[u8]) {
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

fn seeds() -> Vec<Vec<u8>> {
    let signed = [2, 3].map(|own| [&KNOWN[own][..], &KNOWN[1], &KNOWN[0]].concat());
    let chains = unsigned().into_iter().chain(signed).map(|chain| [vec![0], chain].concat());
    let stores = stores::seeds().into_iter().map(|store| [vec![1], store].concat());
    let lists = revocation_lists::seeds().into_iter().map(|list| [vec![2], list].concat());
    chains.chain(stores).chain(lists).collect()
}

/// Versions 1 and 3, with names in UTF-8, Teletex and UTF-16.
fn unsigned() -> Vec<Vec<u8>> {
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
