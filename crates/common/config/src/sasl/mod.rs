//! Settings of SASL: of a listener and its mechanisms, and of logins. JAAS entries stay text; the crate `security` parses
//! them.
//!
//! A value is looked up as `listener.name.<listener>.<mechanism>.<name>`, `listener.name.<listener>.<name>` and `<name>`.

mod listener;
mod login;
mod scope;
mod secret;

pub use listener::{JwtSettings, ListenerSaslSettings, MechanismSettings};
pub use login::{LoginSettings, RefreshSettings, TokenRequestSettings};
pub use scope::{JAAS, JavaClass, definition_of};
pub use secret::Secret;
