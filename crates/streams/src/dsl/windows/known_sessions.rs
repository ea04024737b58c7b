//! The times of the sessions of recent keys, as far as a share of the memory allows.

use std::collections::HashMap;

use super::keys::Span;

/// Estimated number of bytes for a key, besides the key itself and its sessions.
const KEY_BYTES: usize = 160;

/// Keys whose sessions have closed are removed when the size has doubled, and has grown by this much more.
const GROWTH_BYTES_MIN: usize = 64 << 10;

#[derive(Default)]
pub struct KnownSessions {
    keys: HashMap<Box<[u8]>, Known>,
    size: usize,
    /// The size after keys were last removed.
    trimmed_size: usize,
    /// Only a late record can join a session that ends earlier.
    pub keep_from: i64,
}

/// All sessions of a key that end at `from` or later, in their order.
pub struct Known {
    pub from: i64,
    pub spans: Vec<Span>,
}

impl Known {
    /// The sessions that end at `from` or later, and start at `until` or earlier.
    pub fn select(&self, from: i64, until: i64) -> Vec<Span> {
        let later = &self.spans[self.spans.partition_point(|span| span.end < from)..];
        later.iter().copied().filter(|span| span.start <= until).collect()
    }

    fn size(&self, key: &[u8]) -> usize {
        KEY_BYTES + key.len() + self.spans.capacity() * size_of::<Span>()
    }
}

impl KnownSessions {
    pub fn get(&self, key: &[u8]) -> Option<&Known> {
        self.keys.get(key)
    }

    pub fn insert(&mut self, key: &[u8], known: Known, size_max: usize) {
        self.size -= self.keys.remove(key).map_or(0, |old| old.size(key));
        if known.size(key) <= size_max / 4 {
            self.trim(size_max);
            self.size += known.size(key);
            self.keys.insert(key.into(), known);
        }
    }

    /// Notes that the sessions `old` of a key are gone, and that `new` exists.
    pub fn replace(&mut self, key: &[u8], (old, new): (&[Span], Option<Span>), size_max: usize) {
        let Some(known) = self.keys.get_mut(key) else { return };
        self.size -= known.size(key);
        let Known { from, spans } = known;
        for span in old {
            if let Ok(index) = spans.binary_search(span) {
                spans.remove(index);
            }
        }
        if let Some(new) = new
            && let Err(index) = spans.binary_search(&new)
        {
            spans.insert(index, new);
        }
        let closed = spans.partition_point(|span| span.end < self.keep_from);
        if closed > spans.len() / 2 {
            *from = self.keep_from.max(*from);
            spans.drain(..closed);
        }
        self.size += known.size(key);
        self.trim(size_max);
    }

    /// Removes keys without an open session, and any others beyond half of the maximum size.
    fn trim(&mut self, size_max: usize) {
        if self.size <= (size_max / 4 * 3).min(2 * self.trimmed_size + GROWTH_BYTES_MIN) {
            return;
        }
        self.size = 0;
        self.keys.retain(|key, known| {
            let is_open = known.spans.last().is_some_and(|span| span.end >= self.keep_from);
            let stays = is_open && self.size + known.size(key) <= size_max / 2;
            self.size += if stays { known.size(key) } else { 0 };
            stays
        });
        self.keys.shrink_to(2 * self.keys.len());
        self.trimmed_size = self.size;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each millisecond has a new key. Returns the largest size, and the number of keys at the end.
    fn fill(open_ms: i64, size_max: usize) -> (usize, usize) {
        let (mut sessions, mut largest) = (KnownSessions::default(), 0);
        for time in 0..10_000_i64 {
            let key = time.to_be_bytes();
            sessions.insert(&key, Known { from: 0, spans: Vec::new() }, size_max);
            sessions.keep_from = time - open_ms;
            sessions.replace(&key, (&[], Some(Span { end: time, start: time })), size_max);
            largest = largest.max(sessions.size);
        }
        assert_eq!(sessions.size, sessions.keys.iter().map(|(key, known)| known.size(key)).sum::<usize>());
        (largest, sessions.keys.len())
    }

    #[test]
    fn the_size_is_limited_by_the_share_and_by_the_open_sessions() {
        assert!(fill(10_000, 20_000).0 <= 20_000);
        assert!(fill(10, 1 << 30).0 <= 2 * GROWTH_BYTES_MIN);
        assert_eq!(fill(10_000, 1 << 30).1, 10_000);
    }
}
