//! Two files in the directory of the metadata log, which Kafka ignores: `klamm-synced-end` says how far the only voter has
//! synced the log, and `klamm-committed-end` how far any other node knows it to be committed.
//!
//! Each has the offset in eight bytes, and their CRC-32C in four.

use klamm_records::crc::crc32c;

pub const FILE_NAME: &str = "klamm-synced-end";
pub const COMMITTED_FILE_NAME: &str = "klamm-committed-end";
pub const BYTES: u64 = 12;

pub fn encode(offset: i64) -> Vec<u8> {
    let offset = offset.to_be_bytes();
    [&offset[..], &crc32c(&offset).to_be_bytes()].concat()
}

/// `None` for a file that is incomplete or damaged.
pub fn decode(bytes: &[u8]) -> Option<i64> {
    let offset = i64::from_be_bytes(*bytes.first_chunk()?);
    (encode(offset) == bytes).then_some(offset)
}
