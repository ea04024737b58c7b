//! Tiered storage (KIP-405) without I/O.
//!
//! * [`store`] – requests to an object store, as values

pub mod store;
