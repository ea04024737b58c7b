//! The state of a process, in temporary folders.

mod common;
#[cfg(feature = "disk")]
mod damage;
mod directory;
#[cfg(feature = "disk")]
mod disk;
mod memory;
mod model;
