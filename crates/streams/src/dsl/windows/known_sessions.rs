//! A cache of the times of the sessions of recent keys. It is limited to a share of the memory. Any key may
//! be removed from it, because its sessions can be read from the store again.

use std::collections::HashMap;

use super::keys::Span;

/// Estimated number of bytes for a key, besides the key itself and its sessions.
const KEY_BYTES: usize = 160;

/// Keys whose sessions have closed are removed when the size has doubled, and has grown by this much more.
const GROWTH_BYTES_MIN: usize = 64 << 10;

#[derive(Default)]
pub struct KnownSessions {
    keys: HashMap<Box<[u8]>, SessionsOfKey>,
    /// Estimated number of bytes of all entries.
    size: usize,
    /// The size after keys were last removed.
    trimmed_size: usize,
    /// Sessions that end before this time may be forgotten, because only a late record can join them.
    pub keep_from: i64,
}

/// All sessions of a key that end at `from` or later, sorted by their ends.
pub struct SessionsOfKey {
    pub from: i64,
    pub spans: Vec<Span>,
}

impl SessionsOfKey {
    /// The sessions that end at `from` or later, and start at `until` or earlier.
    pub fn select(&self, from: i64, until: i64) -> Vec<Span> {
        let first = self.spans.partition_point(|span| span.end < from);
        self.spans[first..].iter().copied().filter(|span| span.start <= until).collect()
    }

    fn size(&self, key: &[u8]) -> usize {
        KEY_BYTES + key.len() + self.spans.capacity() * size_of::<Span>()
    }
}

impl KnownSessions {
    pub fn get(&self, key: &[u8]) -> Option<&SessionsOfKey> {
        self.keys.get(key)
    }

    /// Replaces what is known of a key. A key that needs more than a quarter of the maximum size is not kept.
    pub fn insert(&mut self, key: &[u8], known: SessionsOfKey, size_max: usize) {
        if let Some(old) = self.keys.remove(key) {
            self.size -= old.size(key);
        }
        if known.size(key) <= size_max / 4 {
            self.trim(size_max);
            self.size += known.size(key);
            self.keys.insert(key.into(), known);
        }
    }

    /// Notes that the sessions `old` of a key are gone, and that `new` exists.
    pub fn replace(&mut self, key: &[u8], old: &[Span], new: Option<Span>, size_max: usize) {
        let Some(known) = self.keys.get_mut(key) else { return };
        self.size -= known.size(key);
        let SessionsOfKey { from, spans } = known;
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
        // Removing the first sessions moves all others, so closed sessions are removed only when they are the
        // majority.
        let closed = spans.partition_point(|span| span.end < self.keep_from);
        if closed > spans.len() / 2 {
            *from = self.keep_from.max(*from);
            spans.drain(..closed);
        }
        self.size += known.size(key);
        self.trim(size_max);
    }

    /// If the cache has grown enough, removes the keys without an open session, and any others beyond half of
    /// the maximum size.
    fn trim(&mut self, size_max: usize) {
        let is_nearly_full = self.size > size_max / 4 * 3;
        let has_doubled = self.size > 2 * self.trimmed_size + GROWTH_BYTES_MIN;
        if !is_nearly_full && !has_doubled {
            return;
        }
        self.size = 0;
        self.keys.retain(|key, known| {
            let is_open = known.spans.last().is_some_and(|span| span.end >= self.keep_from);
            let stays = is_open && self.size + known.size(key) <= size_max / 2;
            if stays {
                self.size += known.size(key);
            }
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
            sessions.insert(&key, SessionsOfKey { from: 0, spans: Vec::new() }, size_max);
            sessions.keep_from = time - open_ms;
            sessions.replace(&key, &[], Some(Span { end: time, start: time }), size_max);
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
