//! Why a certificate is refused.

use std::fmt;

use klamm_java::text::java_date;

/// Names are fit for a log line. Times are seconds since 1970.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CertificateFault {
    Malformed,
    Expired {
        subject: String,
        at: i64,
    },
    NotYetValid {
        subject: String,
        until: i64,
    },
    /// `issuer` is that of the last certificate of the chain.
    UnknownIssuer {
        subject: String,
        issuer: String,
    },
    WrongHost {
        subject: String,
        host: String,
        names: String,
    },
    /// The extended key usage lacks `missing`.
    WrongPurpose {
        subject: String,
        missing: &'static str,
    },
    /// `why` continues a sentence that begins with the certificate.
    Invalid {
        subject: String,
        why: String,
    },
}

impl fmt::Display for CertificateFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let date = |seconds: &i64| java_date(seconds.saturating_mul(1000));
        match self {
            CertificateFault::Malformed => f.write_str("the certificate is malformed"),
            CertificateFault::Expired { subject, at } => {
                write!(f, "the certificate of {subject} expired on {}", date(at))
            }
            CertificateFault::NotYetValid { subject, until } => {
                write!(f, "the certificate of {subject} is not valid before {}", date(until))
            }
            CertificateFault::UnknownIssuer { subject, issuer } if subject == issuer => write!(
                f,
                "unknown CA: the certificate of {subject} is self-signed and not in the trust store (ssl.truststore.*)"
            ),
            CertificateFault::UnknownIssuer { subject, issuer } => write!(
                f,
                "unknown CA: the certificate of {subject} comes from {issuer}, which is not a CA in the trust store \
                 (ssl.truststore.*)"
            ),
            CertificateFault::WrongHost { subject, host, names } => write!(
                f,
                "wrong host name: the certificate of {subject} is for [{names}], not for {host} \
                 (ssl.endpoint.identification.algorithm)"
            ),
            CertificateFault::WrongPurpose { subject, missing } => {
                write!(f, "the extended key usage of the certificate of {subject} does not include {missing}")
            }
            CertificateFault::Invalid { subject, why } => write!(f, "the certificate of {subject} {why}"),
        }
    }
}

impl std::error::Error for CertificateFault {}
