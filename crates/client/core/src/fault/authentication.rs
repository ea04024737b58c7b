//! Failed authentications (Kafka: `AuthenticationException`).

use std::fmt;

use klamm_base::ErrorCode;

/// Why client and node do not accept each other. Another attempt with the same settings would fail again.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum AuthenticationFault {
    /// One side has refused the other's certificate or TLS version, or only one side uses TLS
    /// (Kafka: `SslAuthenticationException`).
    Tls { cause: String },
    /// `error` is SASL_AUTHENTICATION_FAILED, UNSUPPORTED_SASL_MECHANISM or ILLEGAL_SASL_STATE, unless the node has sent
    /// another one.
    Sasl { error: ErrorCode, cause: String },
    /// The client has no valid OAuth token.
    Token { cause: String },
}

impl AuthenticationFault {
    /// The client ends the exchange itself, for example because the node does not know the password.
    #[cfg(feature = "sasl")]
    pub(crate) fn of_exchange(cause: impl fmt::Display) -> AuthenticationFault {
        AuthenticationFault::Sasl { error: ErrorCode::SaslAuthenticationFailed, cause: cause.to_string() }
    }
}

impl fmt::Display for AuthenticationFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            AuthenticationFault::Tls { cause }
            | AuthenticationFault::Sasl { cause, .. }
            | AuthenticationFault::Token { cause } => f.write_str(cause),
        }
    }
}

impl std::error::Error for AuthenticationFault {}
