//! Where a corpus begins: bytes that Kafka has written, as this repository keeps them for its tests.
//!
//! - [`golden`]: messages and records of `interop/protocol/golden`, in every version
//! - [`files`]: files in the rooms' folders of test data
//! - `tls/`: certificates and stores that OpenSSL 3.0 has written; their key protects nothing

pub mod files;
pub mod golden;

use crate::Target;
use std::path::Path;

/// Writes a target's seeds into the folder that `KLAMM_FUZZ_SEEDS` names, one file each, and ends the process.
///
/// # Panics
/// When the folder or a file in it cannot be written.
pub fn write_if_asked(target: &Target) {
    let Some(directory) = std::env::var_os("KLAMM_FUZZ_SEEDS") else { return };
    let directory = Path::new(&directory);
    let write = || -> std::io::Result<()> {
        std::fs::create_dir_all(directory)?;
        for (number, seed) in (target.seeds)().iter().enumerate() {
            std::fs::write(directory.join(format!("seed-{number:05}")), seed)?;
        }
        Ok(())
    };
    write().unwrap_or_else(|error| panic!("{}: {error}", directory.display()));
    std::process::exit(0);
}
