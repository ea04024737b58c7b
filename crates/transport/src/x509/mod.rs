//! X.509 certificates, and whether they are trusted, by the rules of Java.
//!
//! * [`der`] – the encoding; [`time`] – its dates
//! * [`certificate`] – the fields; [`name`] – distinguished names as text
//! * [`trust`] – whether a certificate is trusted; `legacy_path` – for certificates that the web does not allow
//! * [`host`] – whether it is for a host
//! * [`signature`] – signatures by its key
//! * [`fault`] – why it is refused

pub mod certificate;
pub mod der;
pub mod fault;
pub mod host;
mod legacy_path;
pub mod name;
pub mod signature;
pub mod time;
pub mod trust;
