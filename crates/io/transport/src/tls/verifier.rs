//! Checks the other side's certificate and its signature of the handshake, for rustls.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};

use crate::handshake_fault::note_refusal;
use crate::x509::certificate::{Certificate, Purpose};
use crate::x509::fault::CertificateFault;
use crate::x509::host;
use crate::x509::signature::{self, ALGORITHMS};
use crate::x509::trust::Trust;

fn refuse(fault: CertificateFault) -> Error {
    let error = match fault {
        CertificateFault::Malformed => CertificateError::BadEncoding,
        CertificateFault::Expired { .. } => CertificateError::Expired,
        CertificateFault::NotYetValid { .. } => CertificateError::NotValidYet,
        CertificateFault::UnknownIssuer { .. } | CertificateFault::Invalid { .. } => {
            CertificateError::UnknownIssuer
        }
        CertificateFault::WrongHost { .. } => CertificateError::NotValidForName,
        CertificateFault::WrongPurpose { .. } => CertificateError::InvalidPurpose,
    };
    note_refusal(fault);
    error.into()
}

#[derive(Debug)]
pub struct OfServers {
    /// `None` accepts every certificate.
    pub trust: Option<Arc<Trust>>,
    pub verifies_host: bool,
}

#[derive(Debug)]
pub struct OfClients {
    pub trust: Arc<Trust>,
    pub is_required: bool,
    /// Java's clients send only a certificate from one of these.
    pub authorities: Vec<DistinguishedName>,
}

type Signature = Result<HandshakeSignatureValid, Error>;

fn check_tls12(message: &[u8], presented: &CertificateDer<'_>, signed: &DigitallySignedStruct) -> Signature {
    let certificate = Certificate::parse(presented).ok_or(CertificateError::BadEncoding)?;
    let algorithms = ALGORITHMS.mapping.iter().find(|(scheme, _)| *scheme == signed.scheme);
    let algorithms = algorithms.map_or(&[][..], |(_, algorithms)| algorithms);
    match signature::is_valid(certificate.public_key, algorithms, message, signed.signature()) {
        true => Ok(HandshakeSignatureValid::assertion()),
        false => Err(bad_signature(&certificate)),
    }
}

fn check_tls13(message: &[u8], presented: &CertificateDer<'_>, signed: &DigitallySignedStruct) -> Signature {
    let certificate = Certificate::parse(presented).ok_or(CertificateError::BadEncoding)?;
    let public_key = SubjectPublicKeyInfoDer::from(certificate.public_key);
    rustls::crypto::verify_tls13_signature_with_raw_key(message, &public_key, signed, &ALGORITHMS)
        .map_err(|_| bad_signature(&certificate))
}

fn bad_signature(certificate: &Certificate<'_>) -> Error {
    let why =
        "has not signed the handshake, or its key is not supported (RSA below 2048 bits, P-521)".to_owned();
    note_refusal(CertificateFault::Invalid { subject: certificate.subject.shown(), why });
    CertificateError::BadSignature.into()
}

impl ServerCertVerifier for OfServers {
    fn verify_server_cert(
        &self,
        presented: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let Some(trust) = &self.trust else { return Ok(ServerCertVerified::assertion()) };
        let (certificate, _) = trust.check(presented, others, Purpose::Server, now).map_err(refuse)?;
        if self.verifies_host {
            host::check(&certificate, &host.to_str()).map_err(refuse)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        by: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Signature {
        check_tls12(message, by, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        by: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Signature {
        check_tls13(message, by, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        ALGORITHMS.supported_schemes()
    }
}

impl ClientCertVerifier for OfClients {
    fn client_auth_mandatory(&self) -> bool {
        self.is_required
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.authorities
    }

    fn verify_client_cert(
        &self,
        presented: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        let (certificate, _) = self.trust.check(presented, others, Purpose::Client, now).map_err(refuse)?;
        // A client with a certificate must have a name, or it would count as one without.
        certificate.subject.rfc_2253().ok_or_else(|| refuse(CertificateFault::Malformed))?;
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        by: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Signature {
        check_tls12(message, by, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        by: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Signature {
        check_tls13(message, by, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        ALGORITHMS.supported_schemes()
    }
}
