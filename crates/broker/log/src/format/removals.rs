//! `klamm-removals` in the directory of a partition: what compaction has done to its expired tombstones and transaction
//! markers, and to the first batches of its leader epochs. Kafka ignores the file. It exists from the first of these on.
//!
//! | Bytes | Content |
//! |---|---|
//! | 8 | [`Removals::end`] |
//! | 8 | [`Removals::id`] |
//! | 8 | [`Postponed::count`] |
//! | 8 | [`Postponed::end`] |
//! | 8 | [`Postponed::horizon_ms`] |
//! | 4 | CRC-32C of the bytes before |

use klamm_records::crc::crc32c;

use super::field;

pub const FILE_NAME: &str = "klamm-removals";
pub const BYTES: u64 = 44;

/// Which tombstones and markers a log lacks because they have expired, and which first batches of leader epochs.
///
/// Logs with equal values lack the same ones, and have none of the records that these delete or end.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Removals {
    /// The log lacks none from this offset on.
    pub end: i64,
    /// A random number that changes with every removal.
    pub id: i64,
}

/// The expired tombstones and markers that the last round has kept, because another copy of the log may lack them, or
/// because they have only just been copied from one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Postponed {
    pub count: u64,
    /// The offset after the last of them.
    pub end: i64,
    /// Their latest delete horizon.
    pub horizon_ms: i64,
}

pub fn encode(removals: Removals, postponed: Postponed) -> Vec<u8> {
    let numbers =
        [removals.end, removals.id, postponed.count.cast_signed(), postponed.end, postponed.horizon_ms];
    let mut bytes = numbers.map(i64::to_be_bytes).concat();
    bytes.extend(crc32c(&bytes).to_be_bytes());
    bytes
}

/// `None` for a file that is incomplete or damaged.
pub fn decode(bytes: &[u8]) -> Option<(Removals, Postponed)> {
    if bytes.len() as u64 != BYTES {
        return None;
    }
    let number = |index: usize| i64::from_be_bytes(field(bytes, index * 8));
    let removals = Removals { end: number(0), id: number(1) };
    let postponed = Postponed { count: number(2).cast_unsigned(), end: number(3), horizon_ms: number(4) };
    (encode(removals, postponed) == bytes).then_some((removals, postponed))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_change_of_the_file_is_noticed() {
        let removals = Removals { end: 70, id: -5 };
        let postponed = Postponed { count: 3, end: 90, horizon_ms: 1_000 };
        let bytes = encode(removals, postponed);
        assert_eq!(decode(&bytes), Some((removals, postponed)));
        for at in 0..bytes.len() {
            let mut damaged = bytes.clone();
            damaged[at] ^= 1;
            assert_eq!(decode(&damaged), None);
            assert_eq!(decode(&bytes[..at]), None);
        }
    }
}
