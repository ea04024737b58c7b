//! Why a TLS handshake has failed.

use std::cell::Cell;
use std::{fmt, io};

use rustls::{AlertDescription, Error, PeerIncompatible};

use crate::x509::fault::CertificateFault;

thread_local! {
    /// The details of the last refusal. The errors of rustls that select the right alert have no room for them. A verifier
    /// runs inside `process_new_packets`, whose caller takes them at once.
    static REFUSED: Cell<Option<CertificateFault>> = const { Cell::new(None) };
}

/// Keeps the cause for [`fault_of`].
pub(crate) fn note_refusal(fault: CertificateFault) {
    REFUSED.set(Some(fault));
}

/// The fault for an error that `process_new_packets` has just returned.
pub(crate) fn fault_of(error: Error) -> HandshakeFault {
    match (REFUSED.take(), error) {
        (Some(fault), Error::InvalidCertificate(_)) => HandshakeFault::Certificate(fault),
        (_, error) => HandshakeFault::Protocol(error),
    }
}

/// `Display` is one line with the cause.
#[derive(Debug)]
pub enum HandshakeFault {
    Io(io::Error),
    /// The other side has closed the connection. `is_silent`: before it has sent anything.
    Closed {
        is_silent: bool,
    },
    /// The first bytes of the other side are not TLS.
    NotTls,
    /// The other side has sent more than a handshake needs, or than there is memory for.
    TooLarge,
    /// This side refuses the certificate of the other.
    Certificate(CertificateFault),
    /// The other side has refused with an alert, the two have no version or cipher suite in common, or one violates
    /// the protocol.
    Protocol(Error),
}

/// Whether the first bytes of a connection begin a TLS alert or handshake record.
pub fn looks_like_tls(first_bytes: &[u8]) -> bool {
    matches!(first_bytes, [0x15 | 0x16, 0x03, ..=0x04, ..])
}

impl HandshakeFault {
    /// The fault inside an error of a read. In TLS 1.3 a client learns only there that its certificate was refused.
    pub fn of(error: &io::Error) -> Option<&HandshakeFault> {
        error.get_ref()?.downcast_ref()
    }

    /// Whether another attempt with the same settings may succeed.
    pub fn is_retriable(&self) -> bool {
        matches!(self, HandshakeFault::Io(_) | HandshakeFault::Closed { .. })
    }

    /// Whether the other side has ended the handshake, or has not followed the protocol.
    pub fn is_from_other_side(&self) -> bool {
        matches!(
            self,
            HandshakeFault::Closed { .. }
                | HandshakeFault::NotTls
                | HandshakeFault::Protocol(
                    Error::AlertReceived(_) | Error::InvalidMessage(_) | Error::PeerMisbehaved(_)
                )
        )
    }
}

impl fmt::Display for HandshakeFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            HandshakeFault::Io(error) => write!(f, "the connection failed during the TLS handshake: {error}"),
            HandshakeFault::Closed { is_silent: true } => f.write_str(
                "the other side closed the connection without answering the TLS handshake: its listener may not use \
                 TLS (security.protocol)",
            ),
            HandshakeFault::Closed { is_silent: false } => {
                f.write_str("the other side closed the connection during the TLS handshake")
            }
            HandshakeFault::NotTls => f.write_str("the other side does not speak TLS (security.protocol)"),
            HandshakeFault::TooLarge => f.write_str("the TLS handshake is too large"),
            HandshakeFault::Certificate(fault) => fault.fmt(f),
            HandshakeFault::Protocol(Error::AlertReceived(alert)) => {
                write!(f, "the other side {} (TLS alert {})", meaning(*alert), u8::from(*alert))
            }
            HandshakeFault::Protocol(Error::NoCertificatesPresented) => {
                f.write_str("the client has no certificate, or none from a trusted CA, but ssl.client.auth=required")
            }
            HandshakeFault::Protocol(Error::PeerIncompatible(why)) => f.write_str(difference(why)),
            // The library describes these two only by the names in its code.
            HandshakeFault::Protocol(Error::InvalidMessage(_)) => {
                f.write_str("the other side has sent a malformed TLS message")
            }
            HandshakeFault::Protocol(Error::PeerMisbehaved(_)) => {
                f.write_str("the other side has violated the TLS protocol")
            }
            HandshakeFault::Protocol(error) => write!(f, "TLS error: {error}"),
        }
    }
}

fn meaning(alert: AlertDescription) -> &'static str {
    use AlertDescription as Alert;
    match alert {
        Alert::CertificateRequired => "requires a certificate of this side (ssl.keystore.*)",
        Alert::CertificateExpired => "refuses the certificate of this side as expired or not yet valid",
        Alert::UnknownCA => "refuses the certificate of this side, because it is from an unknown CA",
        Alert::UnsupportedCertificate => {
            "refuses the type or the extended key usage of the certificate of this side"
        }
        Alert::BadCertificate
        | Alert::CertificateUnknown
        | Alert::CertificateRevoked
        | Alert::DecryptError => {
            "refuses the certificate of this side, which may be missing, expired, for another host or from an unknown CA"
        }
        Alert::ProtocolVersion => "supports none of the TLS versions of this side (ssl.enabled.protocols)",
        // TLS 1.2 has one alert for both causes.
        Alert::HandshakeFailure | Alert::InsufficientSecurity => {
            "has no cipher suite in common with this side (ssl.cipher.suites), or requires a certificate that this side \
             does not have (ssl.keystore.*)"
        }
        _ => "has ended the connection",
    }
}

fn difference(why: &PeerIncompatible) -> &'static str {
    use PeerIncompatible as Why;
    match why {
        Why::Tls12NotOffered
        | Why::Tls12NotOfferedOrEnabled
        | Why::SupportedVersionsExtensionRequired
        | Why::SignatureAlgorithmsExtensionRequired
        | Why::ServerDoesNotSupportTls12Or13
        | Why::ServerTlsVersionIsDisabledByOurConfig => "no TLS version in common, see ssl.enabled.protocols",
        Why::NoCipherSuitesInCommon => "no cipher suite in common, see ssl.cipher.suites",
        _ => "the TLS parameters of the two sides are incompatible",
    }
}

impl std::error::Error for HandshakeFault {}

impl From<io::Error> for HandshakeFault {
    fn from(error: io::Error) -> HandshakeFault {
        HandshakeFault::Io(error)
    }
}

impl From<HandshakeFault> for io::Error {
    fn from(fault: HandshakeFault) -> io::Error {
        match fault {
            HandshakeFault::Io(error) => error,
            HandshakeFault::Closed { .. } => io::Error::new(io::ErrorKind::UnexpectedEof, fault),
            _ => io::Error::new(io::ErrorKind::InvalidData, fault),
        }
    }
}
