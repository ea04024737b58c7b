//! Whether a certificate is trusted: it is in the trust store itself, or an authority in the store has issued it.

use rustls::pki_types::{CertificateDer, UnixTime};

use super::certificate::{Certificate, Purpose};
use super::der::Der;
use super::fault::CertificateFault;
use super::path::Search;
use super::signature;

/// Maximum number of certificates that the other side may send, as in Java.
const CHAIN_MAX: usize = 10;

/// The contents of a trust store.
#[derive(Debug)]
pub struct Trust {
    certificates: Vec<CertificateDer<'static>>,
    /// The indexes of those that may issue others, with their canonical subjects. The self-signed certificate of one client
    /// must not vouch for any other name.
    anchors: Vec<(Option<Vec<String>>, usize)>,
}

/// A trusted certificate, and its path up to the anchor. The path is empty if it is in the trust store itself.
type Trusted<'a> = (Certificate<'a>, Vec<Vec<u8>>);

impl Trust {
    pub fn new(certificates: Vec<CertificateDer<'static>>) -> Trust {
        let anchor = |(at, bytes): (usize, &CertificateDer<'_>)| {
            Certificate::parse(bytes).filter(is_authority).map(|it| (it.subject.canonical(), at))
        };
        Trust { anchors: certificates.iter().enumerate().filter_map(anchor).collect(), certificates }
    }

    pub fn certificates(&self) -> impl Iterator<Item = Certificate<'_>> {
        self.certificates.iter().filter_map(|bytes| Certificate::parse(bytes))
    }

    /// Checks the certificate that the other side has presented, with the `others` that it has sent.
    pub fn check<'a>(
        &self,
        presented: &'a CertificateDer<'a>,
        others: &[CertificateDer<'_>],
        purpose: Purpose,
        now: UnixTime,
    ) -> Result<Trusted<'a>, CertificateFault> {
        let seconds = i64::try_from(now.as_secs()).unwrap_or(i64::MAX);
        let certificate = Certificate::parse(presented).ok_or(CertificateFault::Malformed)?;
        certificate.check_time(seconds)?;
        if others.len() >= CHAIN_MAX {
            return Err(invalid(&certificate, format!("comes in a chain of more than {CHAIN_MAX}")));
        }
        if self.certificates.contains(presented) {
            return Ok((certificate, Vec::new()));
        }
        certificate.check_purpose(purpose)?;
        if !certificate.may_sign_handshakes(purpose) {
            return Err(invalid(&certificate, "has a key usage that excludes TLS handshakes".to_owned()));
        }
        let intermediates: Option<Vec<_>> = others.iter().map(|bytes| Certificate::parse(bytes)).collect();
        let intermediates = intermediates.ok_or(CertificateFault::Malformed)?;
        let issuers: Vec<_> =
            intermediates.iter().chain([&certificate]).map(|it| it.issuer.canonical()).collect();
        let named = self.anchors.iter().filter(|(subject, _)| issuers.contains(subject));
        let anchors: Vec<_> =
            named.filter_map(|(_, at)| Certificate::parse(&self.certificates[*at])).collect();
        let mut search = Search::new(&anchors, &intermediates, purpose, seconds);
        if !search.reaches_anchor(&certificate) {
            return Err(explain(&certificate, &intermediates, &anchors, seconds, search.violation));
        }
        let path = search.path.iter().map(|it| it.bytes.to_vec()).collect();
        Ok((certificate, path))
    }
}

/// Follows the issuers by name to find what an operator has to correct.
fn explain(
    presented: &Certificate<'_>,
    intermediates: &[Certificate<'_>],
    anchors: &[Certificate<'_>],
    now: i64,
    violation: Option<String>,
) -> CertificateFault {
    let mut last = presented;
    for _ in 0..CHAIN_MAX {
        if let Err(fault) = last.check_time(now) {
            return fault;
        }
        if let Some(algorithm) =
            unsupported_algorithm(last).filter(|_| violation.is_none() && !last.is_self_issued())
        {
            return invalid(
                presented,
                format!("is signed by {} with an unsupported algorithm: {algorithm}", last.issuer.shown()),
            );
        }
        if anchors.iter().any(|anchor| anchor.subject.matches(last.issuer)) {
            let other_key = || {
                format!(
                    "is from an unknown CA: {} in the trust store or a CA below it has another key, or one that is not \
                     supported (RSA below 2048 bits, P-521)",
                    last.issuer.shown()
                )
            };
            return invalid(presented, violation.unwrap_or_else(other_key));
        }
        match intermediates
            .iter()
            .find(|next| next.subject.matches(last.issuer) && next.signed != last.signed)
        {
            Some(next) => last = next,
            None => break,
        }
    }
    CertificateFault::UnknownIssuer { subject: presented.subject.shown(), issuer: last.issuer.shown() }
}

/// Version 1 has no extensions that could say so: its self-signed certificates are authorities, as in Java.
fn is_authority(certificate: &Certificate<'_>) -> bool {
    certificate.may_issue() || (certificate.version < 3 && certificate.subject == certificate.issuer)
}

/// The name of the algorithm of a certificate's signature, if it cannot be checked.
fn unsupported_algorithm(certificate: &Certificate<'_>) -> Option<String> {
    let oid = Der(certificate.signature_algorithm).oid().unwrap_or_default();
    let name = match oid.as_str() {
        _ if !signature::algorithms_of(certificate.signature_algorithm).is_empty() => return None,
        "1.2.840.10045.4.3.4" => "ECDSA with SHA-512; use SHA-256 or SHA-384",
        "1.2.840.113549.1.1.10" => {
            "RSA-PSS whose salt is not as long as its hash; use rsa_pss_saltlen:digest"
        }
        "1.2.840.113549.1.1.5" | "1.2.840.10045.4.1" => "SHA-1",
        other => other,
    };
    Some(name.to_owned())
}

fn invalid(certificate: &Certificate<'_>, why: String) -> CertificateFault {
    CertificateFault::Invalid { subject: certificate.subject.shown(), why }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::tls::{Issued, Profile};

    const NOW_MS: i64 = 1_700_000_000_000;

    fn bytes_of(issued: &Issued) -> Vec<u8> {
        let text: String = issued.certificate_pem().lines().filter(|line| !line.starts_with('-')).collect();
        klamm_base::base64::decode(&text).expect("base64")
    }

    #[test]
    fn no_changed_or_shortened_certificate_is_trusted() {
        let authority = Issued::self_signed(&Profile::authority("CA", NOW_MS)).expect("random numbers");
        let trust = Trust::new(vec![bytes_of(&authority).into()]);
        let now = UnixTime::since_unix_epoch(Duration::from_millis(NOW_MS.unsigned_abs()));
        let is_trusted = |bytes: &[u8]| trust.check(&bytes.into(), &[], Purpose::Client, now).is_ok();
        for is_version_1 in [false, true] {
            let profile = Profile { is_version_1, ..Profile::new("ann", &["a", "::1"], NOW_MS) };
            let bytes = bytes_of(&authority.issue(&profile).expect("random numbers"));
            assert!(is_trusted(&bytes));
            for at in 0..bytes.len() {
                let mut changed = bytes.clone();
                changed[at] ^= 1 << (at % 8);
                assert!(!is_trusted(&changed) && !is_trusted(&bytes[..at]), "byte {at}");
            }
        }
    }
}
