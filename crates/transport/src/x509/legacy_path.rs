//! Finds the path to a trusted authority for certificates that Java accepts and `webpki` does not: those of version 1,
//! which `openssl x509 -req` writes, those of an authority itself, and those with `anyExtendedKeyUsage` or critical
//! policies. Also for certificates with the host in their common
//! name, which `webpki` would not compare with name constraints.
//!
//! No path leads through an authority with name constraints.

use rustls::pki_types::TrustAnchor;

use super::certificate::{Certificate, Purpose};
use super::{der, signature};

/// Maximum number of signatures that are checked for one certificate. Also limits the length of a path.
const SIGNATURES_MAX: usize = 16;

pub struct Search<'a> {
    anchors: &'a [TrustAnchor<'a>],
    /// Sent by the other side.
    intermediates: &'a [Certificate<'a>],
    purpose: Purpose,
    now: i64,
    signatures_left: usize,
}

impl<'a> Search<'a> {
    pub fn new(
        anchors: &'a [TrustAnchor<'a>],
        intermediates: &'a [Certificate<'a>],
        purpose: Purpose,
        now: i64,
    ) -> Self {
        Search { anchors, intermediates, purpose, now, signatures_left: SIGNATURES_MAX }
    }

    /// Whether there is a path from `certificate`. It has `authorities` intermediates so far.
    pub fn reaches_anchor(&mut self, certificate: &Certificate<'_>, authorities: u32) -> bool {
        if certificate.extensions.has_unknown_critical {
            return false;
        }
        let anchors = self.anchors.iter().filter(|anchor| anchor.name_constraints.is_none());
        for anchor in anchors.filter(|anchor| *anchor.subject == *certificate.issuer.0) {
            if self.is_signed(certificate, &der::encode(der::SEQUENCE, &[&anchor.subject_public_key_info])) {
                return true;
            }
        }
        self.intermediates.iter().any(|issuer| {
            issuer.subject == certificate.issuer
                && issuer.signed != certificate.signed
                && self.may_be_on_path(issuer, authorities)
                && self.is_signed(certificate, issuer.public_key)
                && self.reaches_anchor(issuer, authorities + 1)
        })
    }

    fn may_be_on_path(&self, issuer: &Certificate<'_>, authorities_below: u32) -> bool {
        issuer.may_issue()
            && !issuer.extensions.has_name_constraints
            && issuer.extensions.authorities_below_max.is_none_or(|most| authorities_below <= most)
            && issuer.check_time(self.now).is_ok()
            && issuer.check_purpose(self.purpose).is_ok()
    }

    fn is_signed(&mut self, certificate: &Certificate<'_>, public_key: &[u8]) -> bool {
        let Some(left) = self.signatures_left.checked_sub(1) else { return false };
        self.signatures_left = left;
        let algorithms = signature::algorithms_of(certificate.signature_algorithm);
        signature::is_valid(public_key, &algorithms, certificate.signed, certificate.signature)
    }
}
