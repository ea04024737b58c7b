//! `klamm-forgotten-batches` in a partition's directory: the last batches of the producers that a limit has removed from
//! the producer state. Kafka ignores the file.
//!
//! | Pos | Field | Entry | Field |
//! |---|---|---|---|
//! | 0 | uint32 CRC-32C over the rest | 0 | int64 producer id |
//! | 4 | int16 version, 0 | 8 | int16 epoch |
//! | 6 | entries of 38 bytes | 10 | int32 last sequence |
//! | | | 14 | int64 last offset |
//! | | | 22 | int32 offset delta |
//! | | | 26 | int64 timestamp |
//! | | | 34 | uint32 start of the expiration |

use klamm_records::crc;

use super::field;
use crate::fault::Malformed;

pub const FILE_NAME: &str = "klamm-forgotten-batches";

/// Larger files are refused.
pub const BYTES_MAX: u64 = 1 << 30;

const VERSION: i16 = 0;
const VERSION_AT: usize = 4;
const ENTRIES_AT: usize = 6;
const ENTRY_BYTES: usize = 38;

/// A batch of a forgotten producer. The fields are not grouped, so that it takes only 40 bytes of memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ForgottenBatch {
    pub producer_id: i64,
    pub epoch: i16,
    pub last_sequence: i32,
    pub last_offset: i64,
    pub offset_delta: i32,
    /// Only for the response to a repeat.
    pub timestamp: i64,
    /// The broker's time, in seconds, at the first check for expired producers that saw this entry; 0 before it.
    pub since_s: u32,
}

pub fn encode(batches: &[ForgottenBatch]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(ENTRIES_AT + batches.len() * ENTRY_BYTES);
    bytes.extend_from_slice(&[0; VERSION_AT]);
    bytes.extend_from_slice(&VERSION.to_be_bytes());
    for batch in batches {
        bytes.extend_from_slice(&batch.producer_id.to_be_bytes());
        bytes.extend_from_slice(&batch.epoch.to_be_bytes());
        bytes.extend_from_slice(&batch.last_sequence.to_be_bytes());
        bytes.extend_from_slice(&batch.last_offset.to_be_bytes());
        bytes.extend_from_slice(&batch.offset_delta.to_be_bytes());
        bytes.extend_from_slice(&batch.timestamp.to_be_bytes());
        bytes.extend_from_slice(&batch.since_s.to_be_bytes());
    }
    let crc = crc::crc32c(&bytes[VERSION_AT..]);
    bytes[..VERSION_AT].copy_from_slice(&crc.to_be_bytes());
    bytes
}

pub fn decode(bytes: &[u8]) -> Result<Vec<ForgottenBatch>, Malformed> {
    if bytes.len() < ENTRIES_AT {
        return Err(Malformed::Truncated);
    }
    let stored = u32::from_be_bytes(field(bytes, 0));
    let computed = crc::crc32c(&bytes[VERSION_AT..]);
    if stored != computed {
        return Err(Malformed::CrcMismatch { stored, computed });
    }
    let version = i16::from_be_bytes(field(bytes, VERSION_AT));
    if version != VERSION {
        return Err(Malformed::UnknownVersion { found: version.into() });
    }
    let entries = &bytes[ENTRIES_AT..];
    if !entries.len().is_multiple_of(ENTRY_BYTES) {
        return Err(Malformed::Truncated);
    }
    Ok(entries.chunks_exact(ENTRY_BYTES).map(read_entry).collect())
}

fn read_entry(bytes: &[u8]) -> ForgottenBatch {
    ForgottenBatch {
        producer_id: i64::from_be_bytes(field(bytes, 0)),
        epoch: i16::from_be_bytes(field(bytes, 8)),
        last_sequence: i32::from_be_bytes(field(bytes, 10)),
        last_offset: i64::from_be_bytes(field(bytes, 14)),
        offset_delta: i32::from_be_bytes(field(bytes, 22)),
        timestamp: i64::from_be_bytes(field(bytes, 26)),
        since_s: u32::from_be_bytes(field(bytes, 34)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn goes_both_ways_and_damage_is_found() {
        let batch = ForgottenBatch {
            producer_id: 1,
            epoch: 2,
            last_sequence: 3,
            last_offset: 4,
            offset_delta: 5,
            timestamp: 6,
            since_s: 7,
        };
        assert_eq!(size_of_val(&batch), 40);
        let bytes = encode(&[batch, batch]);
        assert_eq!(decode(&bytes), Ok(vec![batch, batch]));
        for at in 0..bytes.len() {
            assert!(decode(&bytes[..at]).is_err(), "cut to {at}");
            let mut damaged = bytes.clone();
            damaged[at] ^= 1;
            assert!(decode(&damaged).is_err(), "byte {at}");
        }
    }
}
