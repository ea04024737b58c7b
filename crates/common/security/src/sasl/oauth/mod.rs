//! OAUTHBEARER (RFC 7628): the client sends a token, which the server checks without asking its issuer.
//!
//! * `exchange` – the messages of both sides
//! * `login`, `endpoint`, `token` – where a client's token comes from
//! * `signed`, `keys` – checks of signed tokens with the issuer's public keys
//! * `unsecured` – Kafka's tokens without a signature, for tests
//! * `jwt` – the format of tokens

mod endpoint;
mod exchange;
mod jwt;
mod keys;
mod login;
mod signed;
#[cfg(test)]
mod tests;
mod token;
mod unsecured;

pub use endpoint::{Location, TokenEndpoint};
pub(super) use exchange::{OAuthAcceptor, OAuthClient};
pub use keys::KeySet;
pub(super) use login::OAuthLogin;
pub use login::TokenSource;
pub(super) use signed::SignedValidator;
pub use signed::{KeyEndpoint, KeySource};
pub use token::{BearerToken, TokenFault};
pub use unsecured::UnsecuredLogin;
pub(super) use unsecured::UnsecuredValidator;
