//! The private parsers that the targets in `fuzz/` call.

use std::io::{self, Write};

use lsm_tree::checksum::ChecksummedWriter;

pub use super::damage::{TREE_FOLDER, check};
use super::format;
pub use super::format::{Header, Record};
pub use super::journal::{Changes, checksum, decode, first_write};

/// The key of a storage's record after it was read and written again.
pub fn rewritten_key(key: &[u8]) -> Option<Vec<u8>> {
    format::name_of(key).map(|name| format::record_key(&name))
}

/// The checksum that the file `current` has for a list of tables.
pub fn list_checksum(list: &[u8]) -> io::Result<u128> {
    let mut hasher = ChecksummedWriter::new(io::sink());
    hasher.write_all(list)?;
    Ok(hasher.checksum().into_u128())
}
