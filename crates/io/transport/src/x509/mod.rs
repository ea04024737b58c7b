//! X.509 certificates, and whether they are trusted, by the rules of Java.
//!
//! * [`der`] – the encoding; [`time`] – its dates
//! * [`certificate`] – the fields; [`name`] – distinguished names as text; `address`, `uri` – other kinds of names
//! * [`trust`] – whether a certificate is trusted; `path`, `name_constraints`, [`policies`] – the rules of its issuers
//! * [`revocation_list`] – whether it is revoked
//! * [`host`] – whether it is for a host
//! * [`signature`] – signatures by its key
//! * [`fault`] – why it is refused

mod address;
pub mod certificate;
pub mod der;
pub mod fault;
pub mod host;
pub mod name;
mod name_constraints;
mod path;
pub mod policies;
pub mod revocation_list;
pub mod signature;
pub mod time;
pub mod trust;
mod uri;
