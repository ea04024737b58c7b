//! Fuzz targets for all parsers of data from connections, disks and command lines.
//!
//! A target is a function of bytes that must not panic, must not exceed its memory limit, and must pass its own
//! assertions. Its seeds are made from data that Kafka has written (`interop/protocol/golden`, the crates' golden files) and
//! from data that Klamm writes.
//!
//! - [`allocation`]: counts memory, and limits it
//! - `engine`: a target as a program
//! - [`input`]: how bytes become choices
//! - [`parts`]: several parsers in one target; `runtime`: futures with a paused clock
//! - [`foreign`]: files with parsers that are private, or whose crates are too large to be built
//! - [`targets`]: one file per family
//! - [`seeds`]: where a corpus begins

pub mod allocation;
#[macro_use]
mod engine;
pub mod foreign;
pub mod input;
pub mod parts;
mod runtime;
pub mod seeds;
pub mod targets;

// The files in `foreign` name these from the root of their crate.
use foreign::x509;
#[cfg(test)]
use klamm_transport::tls;

/// One target.
#[derive(Clone, Copy)]
pub struct Target {
    pub name: &'static str,
    /// What it reads and what it holds.
    pub meaning: &'static str,
    pub run: fn(&[u8]),
    pub seeds: fn() -> Vec<Vec<u8>>,
}

#[cfg(klamm_fuzz)]
#[doc(hidden)]
pub use libfuzzer_sys;

/// Runs a target on the files that the command line names: what a crash has left, without the engine.
///
/// # Panics
/// When the target does, and for a file that cannot be read.
pub fn run_files(target: &Target) {
    for path in std::env::args_os().skip(1) {
        let input = std::fs::read(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        (target.run)(&input);
        println!("{}: {} bytes passed in {}", path.display(), input.len(), target.name);
    }
}
