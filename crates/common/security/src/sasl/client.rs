//! What the client sides of all mechanisms have in common.

use std::fmt;

use klamm_base::text::Quoted;

/// One authentication of a client.
pub trait ClientExchange: Send {
    /// Takes the server's last token, which is empty in the first call.
    ///
    /// # Errors
    /// The connection must be closed.
    fn step(&mut self, from_server: &[u8]) -> Result<ClientStep, ClientFault>;
}

#[derive(PartialEq, Eq)]
pub enum ClientStep {
    /// Send this token, and pass the response to the next step.
    Send(Vec<u8>),
    Done,
}

/// Omits the token, which may contain a password.
impl fmt::Debug for ClientStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ClientStep::Send(token) => write!(f, "Send({} bytes)", token.len()),
            ClientStep::Done => f.write_str("Done"),
        }
    }
}

/// Why a client gives up an authentication.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClientFault {
    /// A token of the server does not have the form that the mechanism requires.
    Malformed { what: &'static str },
    /// The server asks for too few iterations to protect the password, or for too many to compute in time.
    Iterations { count: u64 },
    /// The server has not proved that it knows the user's credential.
    ServerSignature,
    /// The server has sent an error inside the mechanism.
    Refused { error: String },
    /// OAUTHBEARER was begun without a token.
    NoToken,
    /// The message of the Kerberos library.
    Kerberos(String),
}

impl fmt::Display for ClientFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use super::hash::{ITERATIONS_MAX, ITERATIONS_MIN};
        match self {
            ClientFault::Malformed { what } => write!(f, "the server has sent an invalid {what}"),
            ClientFault::Iterations { count } => write!(
                f,
                "the server asks for {count} iterations of SCRAM; {ITERATIONS_MIN} to {ITERATIONS_MAX} are allowed"
            ),
            ClientFault::ServerSignature => f.write_str("the server's SCRAM signature is wrong"),
            ClientFault::Refused { error } => {
                write!(f, "the server has refused the login: {}", Quoted(error))
            }
            ClientFault::NoToken => f.write_str("OAUTHBEARER needs a token"),
            ClientFault::Kerberos(message) => write!(f, "Kerberos: {message}"),
        }
    }
}

impl std::error::Error for ClientFault {}
