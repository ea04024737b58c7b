//! The newest offset of each key. An entry takes 24 bytes for keys of any length (Kafka: `SkimpyOffsetMap`).
//!
//! A slot holds a 16-byte digest of the key and the offset. The digest is SipHash with random keys, so that no client can
//! make two keys with the same digest, as it could with Kafka's MD5. Among 5 million keys, two share a digest by accident
//! with a probability below 10^-24.

use std::hash::{BuildHasher, RandomState};

/// Two words of digest; the offset plus one, 0 in an empty slot.
type Slot = [u64; 3];

/// `log.cleaner.dedupe.buffer.size` beyond this is not used, as in Kafka.
const BYTES_MAX: usize = i32::MAX as usize;

/// Memory of an [`OffsetMap`].
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct MapSize {
    /// One log's part of `log.cleaner.dedupe.buffer.size`.
    pub bytes: usize,
    /// `log.cleaner.io.buffer.load.factor`: maximum part of the slots in use.
    pub load_factor: f64,
}

/// A hash table from keys of records to their newest offsets. Keys are never removed.
pub struct OffsetMap {
    slots: Vec<Slot>,
    hashers: [RandomState; 2],
    keys: usize,
    keys_max: usize,
}

impl MapSize {
    /// The part of this memory that holds the keys of `offsets` records, if that is less than all.
    pub fn for_offsets(self, offsets: u64) -> MapSize {
        let slots_per_key = self.load_factor.recip().max(2.0);
        let slots = (offsets as f64 + 1.0) * slots_per_key;
        let bytes = (slots as usize).saturating_mul(size_of::<Slot>());
        MapSize { bytes: bytes.min(self.bytes), ..self }
    }

    /// Number of slots, and maximum number of keys in them: at least one key, so that every round makes progress, and at
    /// least one empty slot, where lookups end.
    fn counts(self) -> (usize, usize) {
        let slots = (self.bytes.min(BYTES_MAX) / size_of::<Slot>()).max(2);
        let keys = (slots as f64 * self.load_factor) as usize;
        (slots, keys.clamp(1, slots - 1))
    }
}

impl OffsetMap {
    /// An empty map for the records of a log. `offsets` is the number of their offsets, and normally the maximum number of
    /// keys: a short log needs few slots. A damaged log can have more records than offsets; then the map is full earlier.
    pub fn new(size: MapSize, offsets: u64) -> OffsetMap {
        let (slots, keys_max) = size.counts();
        // Half full, a lookup ends after one or two slots.
        let needed = usize::try_from(offsets).unwrap_or(usize::MAX).saturating_mul(2).max(2);
        let slots = slots.min(needed);
        OffsetMap {
            slots: vec![[0; 3]; slots],
            hashers: [RandomState::new(), RandomState::new()],
            keys: 0,
            keys_max: keys_max.min(slots - 1),
        }
    }

    /// True when no further record may be added, not even one with a known key
    /// (Kafka: `Cleaner.buildOffsetMapForSegment`).
    pub fn is_full(&self) -> bool {
        self.keys >= self.keys_max
    }

    /// Sets the offset of a key.
    pub fn put(&mut self, key: &[u8], offset: i64) {
        let digest = self.digest(key);
        let at = self.place(digest);
        if self.slots[at][2] == 0 {
            assert!(self.keys + 1 < self.slots.len(), "{} keys leave no slot empty", self.keys + 1);
            self.keys += 1;
        }
        self.slots[at] = [digest[0], digest[1], offset as u64 + 1];
    }

    pub fn get(&self, key: &[u8]) -> Option<i64> {
        let [.., offset] = self.slots[self.place(self.digest(key))];
        offset.checked_sub(1).map(|offset| offset as i64)
    }

    fn digest(&self, key: &[u8]) -> [u64; 2] {
        self.hashers.each_ref().map(|hasher| hasher.hash_one(key))
    }

    /// The slot of a digest, or the empty one where it belongs. Linear probing: neighbouring slots share cache lines.
    fn place(&self, digest: [u64; 2]) -> usize {
        let mut at = ((u128::from(digest[0]) * self.slots.len() as u128) >> 64) as usize;
        loop {
            let [first, second, offset] = self.slots[at];
            if offset == 0 || [first, second] == digest {
                return at;
            }
            at = if at + 1 == self.slots.len() { 0 } else { at + 1 };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(n: i64) -> [u8; 8] {
        n.to_be_bytes()
    }

    #[test]
    fn as_many_keys_as_in_kafka_fit_in_the_same_memory() {
        for (bytes, load_factor, keys) in [
            // Kafka's default: 128 MiB.
            (134_217_728, 0.9, 5_033_164),
            (1_048_576, 0.9, 39_321),
            (240, 0.5, 5),
            (240, 0.0, 1),
            (240, 7.0, 9),
            (usize::MAX, 0.9, 80_530_636),
            (0, 0.9, 1),
        ] {
            assert_eq!(MapSize { bytes, load_factor }.counts().1, keys, "{bytes} bytes, {load_factor}");
        }
    }

    #[test]
    fn every_key_has_its_newest_offset() {
        let size = MapSize { bytes: 24_000, load_factor: 0.9 };
        let mut map = OffsetMap::new(size, u64::MAX);
        for offset in 0..1_800 {
            assert_eq!(map.is_full(), offset >= 900, "at {offset}");
            map.put(&key(offset % 900), offset);
        }
        for n in 0..900 {
            assert_eq!(map.get(&key(n)), Some(900 + n));
        }
        assert_eq!((map.get(&key(900)), map.get(b"")), (None, None));
    }

    #[test]
    fn a_short_log_needs_few_slots() {
        let size = MapSize { bytes: 134_217_728, load_factor: 0.9 };
        for offsets in [0, 1, 5, 1_000] {
            let mut map = OffsetMap::new(size, offsets);
            assert!(map.slots.len() as u64 <= 2 * offsets.max(1));
            for n in 0..offsets as i64 {
                assert!(!map.is_full(), "at {n} of {offsets}");
                map.put(&key(n), n);
            }
            assert!((0..offsets as i64).all(|n| map.get(&key(n)) == Some(n)));
        }
    }

    #[test]
    fn more_keys_than_offsets_fill_the_map() {
        let mut map = OffsetMap::new(MapSize { bytes: 24_000, load_factor: 0.9 }, 2);
        let mut added = 0;
        while !map.is_full() {
            map.put(&key(added), 0);
            added += 1;
        }
        assert_eq!(added, 3);
        assert_eq!((map.get(&key(2)), map.get(&key(3))), (Some(0), None));
    }
}
