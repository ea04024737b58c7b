//! The variants of SCRAM, as records and requests name them.

pub use klamm_security::sasl::scram::{Hash as Mechanism, ITERATIONS_MAX, ITERATIONS_MIN};
