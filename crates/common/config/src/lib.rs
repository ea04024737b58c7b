//! What all programs of Klamm need to read their settings. The table and the rules of a broker are in `klamm-settings`.
//!
//! Callers read files and the environment.
//!
//! - [`properties`]: the text of a properties file; [`environment`]: variables; [`jvm`]: the options of Java in them
//! - [`definition`]: type, default and bounds of a property; [`table`]: definitions by name, and those of TLS and SASL
//! - [`value`]: text to typed value and back; [`addresses`] and [`duration`]: values with a syntax of their own
//! - [`fault`]: why a value is refused; [`nearest`]: a known name for a misspelt one
//! - [`tls`], [`sasl`]: the options of connections, read from properties
//! - [`authorization`], [`quotas`], [`tokens`], [`store`]: the settings that `klamm-security` and `klamm-store` take

pub mod addresses;
pub mod authorization;
pub mod definition;
pub mod duration;
pub mod environment;
pub mod fault;
pub mod jvm;
mod nearest;
pub mod properties;
pub mod quotas;
pub mod sasl;
pub mod store;
pub mod table;
pub mod tls;
pub mod tokens;
pub mod value;

pub use fault::ConfigFault;
pub use nearest::nearest;
pub use properties::{Properties, parse_properties, parse_unicode_properties, with_variables};
