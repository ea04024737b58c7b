//! Whether a certificate is trusted: it is in the trust store itself, or an authority in the store has issued it.

use rustls::pki_types::{CertificateDer, TrustAnchor, UnixTime};
use webpki::{EndEntityCert, KeyUsage};

use super::certificate::{Certificate, Purpose};
use super::fault::CertificateFault;
use super::legacy_path::Search;
use super::signature::{self, ALGORITHMS};

/// Maximum number of certificates that the other side may send, as in Java.
const CHAIN_MAX: usize = 10;
/// Maximum number of them with the same subject: an authority's own certificate and one that another has signed. `webpki`
/// tries them in every order before it checks a signature.
const NAMESAKES_MAX: usize = 2;

/// The contents of a trust store.
#[derive(Debug)]
pub struct Trust {
    certificates: Vec<CertificateDer<'static>>,
    /// Those that may issue others. The self-signed certificate of one client must not vouch for any other name.
    anchors: Vec<TrustAnchor<'static>>,
}

impl Trust {
    pub fn new(certificates: Vec<CertificateDer<'static>>) -> Trust {
        let authorities =
            certificates.iter().filter(|bytes| Certificate::parse(bytes).is_some_and(|it| is_authority(&it)));
        let anchors =
            authorities.filter_map(|bytes| Some(webpki::anchor_from_trusted_cert(bytes).ok()?.to_owned()));
        Trust { anchors: anchors.collect(), certificates }
    }

    pub fn certificates(&self) -> impl Iterator<Item = Certificate<'_>> {
        self.certificates.iter().filter_map(|bytes| Certificate::parse(bytes))
    }

    /// Checks the certificate that the other side has presented, with the `others` that it has sent, and returns its fields.
    pub fn check<'a>(
        &self,
        presented: &'a CertificateDer<'a>,
        others: &[CertificateDer<'_>],
        purpose: Purpose,
        now: UnixTime,
    ) -> Result<Certificate<'a>, CertificateFault> {
        let seconds = i64::try_from(now.as_secs()).unwrap_or(i64::MAX);
        let certificate = Certificate::parse(presented).ok_or(CertificateFault::Malformed)?;
        certificate.check_time(seconds)?;
        if others.len() >= CHAIN_MAX {
            return Err(invalid(&certificate, format!("comes in a chain of more than {CHAIN_MAX}")));
        }
        if self.certificates.contains(presented) {
            return Ok(certificate);
        }
        certificate.check_purpose(purpose)?;
        if !certificate.may_sign_handshakes(purpose) {
            return Err(invalid(&certificate, "has a key usage that excludes TLS handshakes".to_owned()));
        }
        let intermediates: Option<Vec<_>> = others.iter().map(|bytes| Certificate::parse(bytes)).collect();
        let intermediates = intermediates.ok_or(CertificateFault::Malformed)?;
        let namesakes =
            |one: &Certificate<'_>| intermediates.iter().filter(|it| it.subject == one.subject).count();
        if intermediates.iter().any(|one| namesakes(one) > NAMESAKES_MAX) {
            return Err(invalid(
                &certificate,
                format!("comes with more than {NAMESAKES_MAX} CAs of the same name"),
            ));
        }
        // `webpki` ignores the key usage of authorities.
        let issuers = others.iter().zip(&intermediates).filter(|(_, issuer)| issuer.may_issue());
        let issuers: Vec<_> = issuers.map(|(bytes, _)| CertificateDer::from(&bytes[..])).collect();
        let found = match is_legacy(&certificate, purpose) {
            true => Err(webpki::Error::UnknownIssuer),
            false => self.find_path(presented, &issuers, purpose, now),
        };
        let mut search = Search::new(&self.anchors, &intermediates, purpose, seconds);
        match found {
            Ok(()) => Ok(certificate),
            Err(_) if search.reaches_anchor(&certificate, 0) => Ok(certificate),
            Err(error) => Err(self.explain(&certificate, &intermediates, seconds, &error)),
        }
    }

    fn find_path(
        &self,
        presented: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        purpose: Purpose,
        now: UnixTime,
    ) -> Result<(), webpki::Error> {
        let usage =
            if purpose == Purpose::Server { KeyUsage::server_auth() } else { KeyUsage::client_auth() };
        let certificate = EndEntityCert::try_from(presented)?;
        certificate.verify_for_usage(ALGORITHMS.all, &self.anchors, others, now, usage, None, None).map(drop)
    }

    /// Follows the issuers by name to find what an operator has to correct.
    fn explain(
        &self,
        presented: &Certificate<'_>,
        intermediates: &[Certificate<'_>],
        now: i64,
        error: &webpki::Error,
    ) -> CertificateFault {
        let mut last = presented;
        for _ in 0..CHAIN_MAX {
            if let Err(fault) = last.check_time(now) {
                return fault;
            }
            if let Some(anchor) = self.anchors.iter().find(|anchor| *anchor.subject == *last.issuer.0) {
                return invalid(presented, why_not_issued(last, anchor, error));
            }
            match intermediates.iter().find(|next| next.subject == last.issuer && next.signed != last.signed)
            {
                Some(next) => last = next,
                None => break,
            }
        }
        CertificateFault::UnknownIssuer { subject: presented.subject.shown(), issuer: last.issuer.shown() }
    }
}

/// Version 1 has no extensions that could say so: its self-signed certificates are authorities, as in Java.
fn is_authority(certificate: &Certificate<'_>) -> bool {
    certificate.may_issue() || (certificate.version < 3 && certificate.subject == certificate.issuer)
}

/// See [`legacy_path`](super::legacy_path).
fn is_legacy(certificate: &Certificate<'_>, purpose: Purpose) -> bool {
    let is_named_by_subject = purpose == Purpose::Server && certificate.host_names().next().is_none();
    certificate.version < 3 || certificate.extensions.is_authority || is_named_by_subject
}

/// Explains why a chain is refused whose `last` certificate names a trusted authority as its issuer.
fn why_not_issued(last: &Certificate<'_>, anchor: &TrustAnchor<'_>, error: &webpki::Error) -> String {
    let issuer = last.issuer.shown();
    let algorithms = signature::algorithms_of(last.signature_algorithm);
    let public_key = super::der::encode(super::der::SEQUENCE, &[&anchor.subject_public_key_info]);
    if algorithms.is_empty() {
        format!("is signed by {issuer} with an unsupported algorithm, such as SHA-1 or DSA")
    } else if !signature::is_valid(&public_key, &algorithms, last.signed, last.signature) {
        format!(
            "is from an unknown CA: {issuer} in the trust store has another key, or one that is not supported \
             (RSA below 2048 bits, P-521)"
        )
    } else if *error != webpki::Error::UnknownIssuer {
        format!("is not valid: {error}")
    } else {
        format!("violates the constraints of a CA between it and {issuer}")
    }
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
