//! Failed authentications (Kafka: `AuthenticationException`).

use klamm_base::ErrorCode;

/// Why client and node do not accept each other. Another attempt with the same settings would fail again.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum AuthenticationFault {
    /// One side has refused the other's certificate or TLS version, or only one side uses TLS
    /// (Kafka: `SslAuthenticationException`).
    #[error("{cause}")]
    Tls { cause: String },
    /// `error` is SASL_AUTHENTICATION_FAILED, UNSUPPORTED_SASL_MECHANISM or ILLEGAL_SASL_STATE, unless the node has sent
    /// another one.
    #[error("{cause}")]
    Sasl { error: ErrorCode, cause: String },
    /// The client has no valid OAuth token.
    #[error("{cause}")]
    Token { cause: String },
}

impl AuthenticationFault {
    /// The client ends the exchange itself, for example because the node does not know the password.
    #[cfg(feature = "sasl")]
    pub(crate) fn of_exchange(cause: impl std::fmt::Display) -> AuthenticationFault {
        AuthenticationFault::Sasl { error: ErrorCode::SaslAuthenticationFailed, cause: cause.to_string() }
    }
}

/// The causes of a failed TLS handshake that have a remedy of their own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TlsRefusal {
    /// The node has refused the client, or has not followed the protocol.
    ByNode,
    /// The node's certificate is not from an authority in the trust store.
    UnknownAuthority,
    /// The node's certificate is for other hosts.
    WrongHost,
    /// The node's certificate has expired, or is not valid yet.
    OutsideValidity,
}

/// The source of a fault with a [`TlsRefusal`]. [`AuthenticationFault::Tls`] is part of the stable API of klamm-client, so it
/// cannot get another field.
#[derive(Debug, thiserror::Error)]
#[error("{fault}")]
pub(crate) struct RefusedHandshake {
    pub fault: AuthenticationFault,
    pub refusal: TlsRefusal,
}
