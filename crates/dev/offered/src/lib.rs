//! Finds out what the programs and libraries offer, and compares it with the lists in `tests/offered`. The README
//! there describes the lists. The tests are the modules `offered` of `klamm` and of `klamm-connect`.
//!
//! - `list`: a list and its comparison
//! - [`help`]: commands and flags; [`routes`], [`http`]: routes; [`metrics`]: their names; [`library`]: public Rust APIs
//! - [`source`]: the strings in source files, for names that are in no table

pub mod help;
pub mod http;
pub mod library;
mod list;
pub mod metrics;
pub mod routes;
pub mod settings;
pub mod source;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

pub use list::List;

/// The lines of a list.
pub type Entries = BTreeSet<String>;

/// The path of a file or a folder, which is given relative to the root of the repository.
fn in_repository(path: &str) -> PathBuf {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(3);
    root.expect("the crate is in crates/dev").join(path)
}

fn read(file: &Path) -> String {
    std::fs::read_to_string(file).unwrap_or_else(|error| panic!("cannot read {}: {error}", file.display()))
}
