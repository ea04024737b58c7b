//! Which cluster a command uses, and how it connects.
//!
//! - `flags`: the global flags; [`profiles`]: the file of profiles; `layers`: their precedence; `connect`, `registry`: clients

mod connect;
mod flags;
mod layers;
pub mod profiles;
mod registry;

pub use flags::{BOOTSTRAP, REGISTRY, TargetFlags};
pub use layers::Target;
