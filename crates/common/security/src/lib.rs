//! Who a client is and what it may do, as state machines without I/O, clocks or randomness.
//!
//! * [`sasl`] – both sides of the SASL mechanisms
//! * [`token`] – delegation tokens
//! * [`acl`] – access control lists
//! * [`quota`] – rates of clients
//! * [`md5`] – the digest that older protocols prescribe

#![forbid(unsafe_code)]

pub mod acl;
pub mod md5;
pub mod quota;
pub mod sasl;
pub mod token;
