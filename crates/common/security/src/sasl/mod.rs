//! Both sides of the SASL mechanisms, and the authentication of a connection.
//!
//! A client makes a [`Login`] from its settings, and a [`ClientExchange`] for each connection. A node makes a
//! [`SaslListener`] for each listener, and a [`Session`] for each connection.
//!
//! * `session` – the order of handshake, tokens and re-authentication on a connection
//! * `listener`, `login` – from settings to mechanisms; `classes` – Kafka's Java classes that settings may name
//! * `plain`, [`scram`], [`oauth`], [`kerberos`] – the mechanisms
//! * [`jaas`] – entries with users and passwords; `credentials` – passwords and tokens of HTTP
//! * `client`, `server` – what the mechanisms of each side have in common
//! * `mechanism` – their names; `hash` – keys of SCRAM; `gs2` – the header of SCRAM and OAUTHBEARER
//! * `fault` – why settings cannot be used

mod classes;
mod client;
mod credentials;
mod fault;
mod gs2;
mod hash;
pub mod jaas;
pub mod kerberos;
mod listener;
mod login;
mod mechanism;
pub mod oauth;
mod plain;
pub mod scram;
mod server;
mod session;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;

pub use client::{ClientExchange, ClientFault, ClientStep};
pub use credentials::Credentials;
pub use fault::SetupFault;
pub use jaas::LoginFile;
pub use listener::{SaslListener, SaslResources};
pub use login::{Beginning, Login};
pub use mechanism::Mechanism;
pub use oauth::{BearerToken, TokenEndpoint, TokenFault, TokenSource, UnsecuredLogin};
pub use server::{
    Acceptor, Accounts, Identity, Rejection, SaslContext, ScramCredential, ServerExchange, ServerStep,
    TokenLogin,
};
pub use session::{AuthenticationFailure, Expectation, Handshake, Progress, Session};
