//! `klamm-synced-end` in the directory of the metadata log: how far the only voter has synced it. Kafka ignores the file.
//!
//! | Bytes | Field |
//! |--:|---|
//! | 8 | offset |
//! | 8 | base offset of its segment |
//! | 4 | position in that segment |
//! | 4 | CRC-32C of the fields before |

use klamm_records::crc::crc32c;

use super::field;
use crate::offset::LogOffset;

pub const FILE_NAME: &str = "klamm-synced-end";
pub const BYTES: usize = 24;

pub fn encode(end: LogOffset) -> Vec<u8> {
    let mut bytes = [end.offset.to_be_bytes(), end.segment_base_offset.to_be_bytes()].concat();
    bytes.extend(end.position.to_be_bytes());
    bytes.extend(crc32c(&bytes).to_be_bytes());
    bytes
}

/// `None` for a file that is incomplete or damaged.
pub fn decode(bytes: &[u8]) -> Option<LogOffset> {
    let is_whole = bytes.len() == BYTES && u32::from_be_bytes(field(bytes, 20)) == crc32c(&bytes[..20]);
    is_whole.then(|| LogOffset {
        offset: i64::from_be_bytes(field(bytes, 0)),
        segment_base_offset: i64::from_be_bytes(field(bytes, 8)),
        position: u32::from_be_bytes(field(bytes, 16)),
    })
}
