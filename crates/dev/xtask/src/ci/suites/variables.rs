//! Variables of the environment that several steps set.

use crate::ci::steps::Variables;

/// Selects a controller and three brokers in separate processes, and the broker whose address the clients get.
pub const ON_CLUSTER: Variables = &[("KLAMM_CLUSTER", "2")];
/// Builds the programs that use the Rust client without optimisation. The step `test` has built the examples among them.
pub const UNOPTIMISED: Variables = &[("RUST_PROFILE", "dev")];
