//! The committed state of one process of `klamm-streams`: its directory, its storages and their memory limit.
//!
//! ```text
//! <state.dir>/<application.id>/klamm/     a JVM application's files are next to this folder
//!     lock
//!     process-id
//!     stores/                             the database, once a store is on disk
//! ```
//!
//! All of it but the process id is a copy of changelogs, so it may be deleted while the application is stopped.

mod budget;
mod directory;
#[cfg(feature = "disk")]
mod disk;
#[cfg(not(feature = "disk"))]
#[path = "without_disk.rs"]
mod disk;
mod memory;
mod name;
mod state;

#[cfg(feature = "fuzzing")]
#[doc(hidden)]
pub use disk::fuzzing;
pub use state::{State, StateOptions};
