//! What the clients of a replicated partition know about it. It must stay true after every fault
//! (invariants 1 to 6, 22 and 27).

use std::collections::{BTreeMap, BTreeSet};

/// A record is known by the producer that has sent it and its sequence number, which both are in its key.
pub fn key(producer: u32, sequence: i32) -> u64 {
    (u64::from(producer) << 32) + u64::from(sequence.unsigned_abs())
}

fn producer_of(key: u64) -> u64 {
    key >> 32
}

/// What clients have written to and read from one partition.
#[derive(Debug, Default)]
pub struct Journal {
    sent: BTreeSet<u64>,
    /// Keys of records that were acknowledged or read, by offset, and the other way round.
    keys: BTreeMap<i64, u64>,
    offsets: BTreeMap<u64, i64>,
    /// Number of acknowledged records.
    pub acknowledged: u64,
}

impl Journal {
    pub fn sent(&mut self, key: u64) {
        self.sent.insert(key);
    }

    /// End of what was acknowledged or read.
    pub fn end(&self) -> i64 {
        self.keys.last_key_value().map_or(0, |(offset, _)| offset + 1)
    }

    /// A record is committed at this offset: a client has an acknowledgement, or has read it.
    pub fn committed(&mut self, offset: i64, key: u64) {
        assert!(self.sent.contains(&key), "offset {offset} has {key:#x}, which was never sent");
        let before = self.keys.insert(offset, key);
        assert!(
            before.is_none_or(|before| before == key),
            "offset {offset} had {before:x?}, and has {key:#x} now"
        );
        let before = self.offsets.insert(key, offset);
        assert!(
            before.is_none_or(|before| before == offset),
            "{key:#x} is at offset {offset}, and was at {before:?}"
        );
        let earlier = self.offsets.range(..key).next_back();
        let later = self.offsets.range(key + 1..).next();
        let is_same = |other: &(&u64, &i64)| producer_of(*other.0) == producer_of(key);
        assert!(
            earlier.filter(is_same).is_none_or(|(_, earlier)| *earlier < offset)
                && later.filter(is_same).is_none_or(|(_, later)| offset < *later),
            "{key:#x} at offset {offset} is out of order: {earlier:x?}, {later:x?}"
        );
    }

    /// Checks a whole log: each committed record is in it once, at its offset.
    pub fn check(&self, log: &BTreeMap<i64, u64>) {
        for (offset, key) in &self.keys {
            let found = log.get(offset);
            assert_eq!(found, Some(key), "offset {offset} had {key:#x}, and has {found:x?} now");
        }
        let distinct: BTreeSet<&u64> = log.values().collect();
        assert_eq!(distinct.len(), log.len(), "the log has a record twice");
        assert!(log.values().all(|key| self.sent.contains(key)), "the log has records that were never sent");
    }
}
