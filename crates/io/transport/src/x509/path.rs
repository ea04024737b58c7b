//! Finds a valid path from a certificate to a trusted authority (RFC 5280, 6.1).
//!
//! `webpki` cannot be used for this: it refuses certificates that Java accepts, such as those of version 1, and it ignores
//! policies and the common name, with which Java refuses others.

use super::certificate::{Certificate, Purpose};
use super::name_constraints::{self, Rules};
use super::{policies, signature};

/// Maximum number of signatures that are checked for one certificate. Also limits the length of a path.
const SIGNATURES_MAX: usize = 16;

pub struct Search<'a> {
    anchors: &'a [Certificate<'a>],
    /// Sent by the other side.
    intermediates: &'a [Certificate<'a>],
    purpose: Purpose,
    now: i64,
    signatures_left: usize,
    /// From the presented certificate to the last issuer that was found.
    pub path: Vec<&'a Certificate<'a>>,
    /// What the last path with valid signatures has violated. It continues a sentence that begins with the certificate.
    pub violation: Option<String>,
}

impl<'a> Search<'a> {
    pub fn new(
        anchors: &'a [Certificate<'a>],
        intermediates: &'a [Certificate<'a>],
        purpose: Purpose,
        now: i64,
    ) -> Self {
        let signatures_left = SIGNATURES_MAX;
        Search { anchors, intermediates, purpose, now, signatures_left, path: Vec::new(), violation: None }
    }

    /// Whether the path can be continued with `certificate` up to an anchor. If so, it ends with that anchor.
    pub fn reaches_anchor(&mut self, certificate: &'a Certificate<'a>) -> bool {
        self.path.push(certificate);
        for anchor in self.anchors {
            if anchor.subject.matches(certificate.issuer) && self.is_signed(certificate, anchor) {
                self.path.push(anchor);
                self.violation = self.check().err();
                if self.violation.is_none() {
                    return true;
                }
                self.path.pop();
            }
        }
        for issuer in self.intermediates {
            if issuer.subject.matches(certificate.issuer)
                && self.path.iter().all(|below| below.signed != issuer.signed)
                && self.is_signed(certificate, issuer)
                && self.reaches_anchor(issuer)
            {
                return true;
            }
        }
        self.path.pop();
        false
    }

    /// Checks all but the signatures of a path that ends with an anchor.
    fn check(&self) -> Result<(), String> {
        let chain = &self.path[..self.path.len() - 1];
        if let Some(unknown) = chain.iter().find(|it| it.extensions.has_unknown_critical) {
            return Err(format!(
                "is not valid: {} has an unknown critical extension",
                unknown.subject.shown()
            ));
        }
        let mut authorities_below = 0;
        for issuer in &chain[1..] {
            let is_within_length =
                issuer.extensions.authorities_below_max.is_none_or(|most| authorities_below <= most);
            if !issuer.may_issue() || !is_within_length {
                return Err(format!(
                    "violates the constraints of {}, which may not issue it",
                    issuer.subject.shown()
                ));
            }
            let usable = issuer.check_time(self.now).and_then(|()| issuer.check_purpose(self.purpose));
            usable.map_err(|fault| format!("is not valid: {fault}"))?;
            authorities_below += u32::from(!issuer.is_self_issued());
        }
        for (at, issuer) in self.path.iter().enumerate().skip(1) {
            let is_anchor = at == chain.len();
            let rules = |it: &Certificate<'_>| {
                // For Java, a name with these characters is no host.
                let is_host = it.subject.lossy_common_name().is_some_and(|name| !name.contains(['_', '*']));
                // Java ignores the constraints of an anchor, so clients below it may have any common name.
                let with_common_name = self.purpose == Purpose::Server || (!is_anchor && is_host);
                Rules { with_common_name, is_anchor }
            };
            let below =
                self.path[..at].iter().enumerate().filter(|(at, it)| *at == 0 || !it.is_self_issued());
            if !below.into_iter().all(|(_, it)| name_constraints::allow(issuer, it, rules(it))) {
                return Err(format!("has a name outside the name constraints of {}", issuer.subject.shown()));
            }
        }
        match policies::are_satisfied(&Vec::from_iter(
            chain.iter().map(|it| (&it.extensions.policies, it.is_self_issued())),
        )) {
            true => Ok(()),
            false => Err("lacks a certificate policy that its CA requires".to_owned()),
        }
    }

    fn is_signed(&mut self, certificate: &Certificate<'_>, issuer: &Certificate<'_>) -> bool {
        let Some(left) = self.signatures_left.checked_sub(1) else { return false };
        self.signatures_left = left;
        let algorithms = signature::algorithms_of(certificate.signature_algorithm);
        signature::is_valid(issuer.public_key, &algorithms, certificate.signed, certificate.signature)
    }
}
