//! A cache of small entries. Tasks read their frequent keys again after each commit, which costs several times as much
//! in a memtable. Each key has one possible slot, so the cache never allocates.

use bytes::Bytes;
use klamm_base::lock::Mutex;
use klamm_base::murmur2;

const SHARDS: usize = 16;

/// A slot has the id of a storage, the lengths of key and value, and both.
const SLOT_BYTES: usize = 64;
const KEY_LENGTH: usize = 4;
const VALUE_LENGTH: usize = 5;
const HEAD_BYTES: usize = 6;

/// Lengths are stored plus one, so that a slot of zeros is empty. For a value, this means that the key has none.
const NONE: u8 = 0;

type Slot = [u8; SLOT_BYTES];

/// The caller must not read and write one storage at the same time.
pub struct Rows {
    shards: [Mutex<Vec<u8>>; SHARDS],
    slots_per_shard: usize,
}

impl Rows {
    pub fn new(bytes: usize) -> Rows {
        let slots_per_shard = (bytes / SLOT_BYTES / SHARDS).max(1);
        // Zeroed pages take no memory until they are written.
        let shards = std::array::from_fn(|_| Mutex::new(vec![0; slots_per_shard * SLOT_BYTES]));
        Rows { shards, slots_per_shard }
    }

    /// `None` if it is not known whether the storage has the key.
    pub fn get(&self, id: u32, key: &[u8]) -> Option<Option<Bytes>> {
        self.with_slot(id, key, |slot| {
            let value = |length: u8| Bytes::copy_from_slice(&slot[HEAD_BYTES + key.len()..][..length.into()]);
            holds(slot, id, key).then(|| slot[VALUE_LENGTH].checked_sub(1).map(value))
        })?
    }

    /// Keeps what a read has found.
    pub fn add(&self, id: u32, key: &[u8], value: Option<&[u8]>) {
        if fits(key, value) {
            self.with_slot(id, key, |slot| fill(slot, id, key, value));
        }
    }

    /// Follows a write. Keys that are only written, as in a restore, replace no others.
    pub fn update(&self, id: u32, key: &[u8], value: Option<&[u8]>) {
        self.with_slot(id, key, |slot| match holds(slot, id, key) {
            true if fits(key, value) => fill(slot, id, key, value),
            true => slot[KEY_LENGTH] = NONE,
            false => {}
        });
    }

    /// `None` if the key is too long.
    fn with_slot<T>(&self, id: u32, key: &[u8], visit: impl FnOnce(&mut Slot) -> T) -> Option<T> {
        let hash = fits(key, None).then(|| murmur2(key) as u32)?;
        // The keys of a partition have similar low bits, because the same hash has placed them.
        let mixed = (u64::from(id) << 32 | u64::from(hash)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let number = (mixed >> 32) as usize;
        let mut shard = self.shards[number % SHARDS].lock();
        Some(visit(&mut shard.as_chunks_mut().0[number / SHARDS % self.slots_per_shard]))
    }
}

fn fits(key: &[u8], value: Option<&[u8]>) -> bool {
    HEAD_BYTES + key.len() + value.map_or(0, <[u8]>::len) <= SLOT_BYTES
}

fn holds(slot: &Slot, id: u32, key: &[u8]) -> bool {
    slot.starts_with(&id.to_ne_bytes())
        && usize::from(slot[KEY_LENGTH]) == key.len() + 1
        && slot[HEAD_BYTES..].starts_with(key)
}

fn fill(slot: &mut Slot, id: u32, key: &[u8], value: Option<&[u8]>) {
    slot[..KEY_LENGTH].copy_from_slice(&id.to_ne_bytes());
    slot[KEY_LENGTH] = key.len() as u8 + 1;
    slot[VALUE_LENGTH] = value.map_or(NONE, |value| value.len() as u8 + 1);
    let (for_key, rest) = slot[HEAD_BYTES..].split_at_mut(key.len());
    let value = value.unwrap_or_default();
    for_key.copy_from_slice(key);
    rest[..value.len()].copy_from_slice(value);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slot_follows_the_writes_of_its_own_key_while_they_fit() {
        let rows = Rows::new(0);
        rows.update(0, b"", Some(b"unread"));
        assert_eq!(rows.get(0, b""), None);
        rows.add(0, b"", None);
        assert_eq!(rows.get(0, b""), Some(None));
        for length in [0, SLOT_BYTES - HEAD_BYTES] {
            let value = vec![7; length];
            rows.update(0, b"", Some(&value));
            for other in 1..200 {
                rows.update(other, b"", None);
                rows.update(0, &[other as u8], None);
            }
            assert_eq!(rows.get(0, b""), Some(Some(value.into())));
        }
        rows.update(0, b"", Some(&[7; SLOT_BYTES - HEAD_BYTES + 1]));
        assert_eq!((rows.get(0, b""), rows.get(0, &[0; SLOT_BYTES])), (None, None));
    }
}
