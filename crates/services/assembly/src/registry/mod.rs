//! Runs the Schema Registry of `klamm_registry`.
//!
//! * `embedded` – in a broker's process; `broker` – with its users and ACLs
//! * `process` – in a process of its own; `file` – its settings
//! * `lookups` – asks a registry, for the validation of schema ids
//! * `sockets` – what both have in common

mod broker;
mod embedded;
mod file;
mod lookups;
mod process;
mod sockets;

pub use broker::LocalBroker;
pub use embedded::Embedded;
pub use file::registry_properties;
pub use lookups::{Lookups, check_validation};
pub use process::serve_registry;
pub use sockets::{BACKLOG, connections_max};
