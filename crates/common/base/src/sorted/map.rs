//! A map in the order of its keys. Its methods do what those of `BTreeMap` with the same names do.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::fmt;
use std::ops::{Bound, Index, RangeBounds, RangeFull};

use super::entry::{Entry, OccupiedEntry, VacantEntry};
use super::iter::{Chunked, IntoIter, Iter, IterMut, Range};

#[derive(Clone)]
pub struct SortedMap<K, V> {
    /// The entries in ascending order. A chunk is empty only if it is the only one, so that a map with at most one entry at
    /// a time does not allocate for each.
    pub(super) chunks: Vec<Vec<(K, V)>>,
    len: usize,
}

/// The place of an entry, or the end of a chunk.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub(super) struct Position {
    pub chunk: usize,
    pub index: usize,
}

const START: Position = Position { chunk: 0, index: 0 };

impl<K, V> SortedMap<K, V> {
    /// Maximum number of entries in a chunk: 8 KiB, but 32 to 256 entries.
    pub(super) const CHUNK_MAX: usize = match size_of::<(K, V)>() {
        ..32 => 256,
        size @ 32..256 => 8192 / size,
        _ => 32,
    };

    pub const fn new() -> Self {
        SortedMap { chunks: Vec::new(), len: 0 }
    }

    pub fn len(&self) -> usize {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub fn clear(&mut self) {
        *self = SortedMap::new();
    }

    pub fn iter(&self) -> Iter<'_, K, V> {
        Iter(Chunked::of(self.chunks.iter(), self.len))
    }

    pub fn iter_mut(&mut self) -> IterMut<'_, K, V> {
        IterMut(Chunked::of(self.chunks.iter_mut(), self.len))
    }

    pub fn keys(&self) -> impl DoubleEndedIterator<Item = &K> + ExactSizeIterator + Clone {
        self.iter().map(|(key, _)| key)
    }

    pub fn values(&self) -> impl DoubleEndedIterator<Item = &V> + ExactSizeIterator + Clone {
        self.iter().map(|(_, value)| value)
    }

    pub fn values_mut(&mut self) -> impl DoubleEndedIterator<Item = &mut V> {
        self.iter_mut().map(|(_, value)| value)
    }

    pub fn into_keys(self) -> impl DoubleEndedIterator<Item = K> {
        self.into_iter().map(|(key, _)| key)
    }

    pub fn into_values(self) -> impl DoubleEndedIterator<Item = V> {
        self.into_iter().map(|(_, value)| value)
    }

    pub fn first_key_value(&self) -> Option<(&K, &V)> {
        let (key, value) = self.chunks.first()?.first()?;
        Some((key, value))
    }

    pub fn last_key_value(&self) -> Option<(&K, &V)> {
        let (key, value) = self.chunks.last()?.last()?;
        Some((key, value))
    }

    pub fn first_entry(&mut self) -> Option<OccupiedEntry<'_, K, V>> {
        if self.is_empty() { None } else { Some(OccupiedEntry { map: self, at: START }) }
    }

    pub fn pop_first(&mut self) -> Option<(K, V)> {
        if self.is_empty() { None } else { Some(self.remove_at(START)) }
    }

    pub fn pop_last(&mut self) -> Option<(K, V)> {
        let Position { chunk, index } = self.end();
        Some(self.remove_at(Position { chunk, index: index.checked_sub(1)? }))
    }

    pub fn retain(&mut self, mut keep: impl FnMut(&K, &mut V) -> bool) {
        let mut at = START;
        while self.remove_next(&mut at, &mut |key, value| !keep(key, value)).is_some() {}
    }

    /// Removes entries as the iterator reaches them; the others stay.
    pub fn extract_if(
        &mut self,
        _: RangeFull,
        mut is_wanted: impl FnMut(&K, &mut V) -> bool,
    ) -> impl Iterator<Item = (K, V)> {
        let mut at = START;
        std::iter::from_fn(move || self.remove_next(&mut at, &mut is_wanted))
    }

    /// Removes the first wanted entry from `at` on, and leaves `at` on its successor.
    fn remove_next(
        &mut self,
        at: &mut Position,
        is_wanted: &mut dyn FnMut(&K, &mut V) -> bool,
    ) -> Option<(K, V)> {
        loop {
            let Some((key, value)) = self.chunks.get_mut(at.chunk)?.get_mut(at.index) else {
                *at = Position { chunk: at.chunk + 1, index: 0 };
                continue;
            };
            if is_wanted(key, value) {
                return Some(self.remove_at(*at));
            }
            at.index += 1;
        }
    }

    fn end(&self) -> Position {
        match self.chunks.last() {
            Some(last) => Position { chunk: self.chunks.len() - 1, index: last.len() },
            None => START,
        }
    }

    pub(super) fn insert_at(&mut self, mut at: Position, key: K, value: V) -> &mut V {
        if self.chunks.is_empty() {
            self.chunks.reserve_exact(1);
            self.chunks.push(Vec::new());
        }
        if self.chunks[at.chunk].len() == Self::CHUNK_MAX {
            // Keys that arrive in ascending order leave full chunks.
            let cut = if at == self.end() { Self::CHUNK_MAX } else { Self::CHUNK_MAX / 2 };
            let upper = self.chunks[at.chunk].split_off(cut);
            self.chunks.insert(at.chunk + 1, upper);
            if at.index >= cut {
                at = Position { chunk: at.chunk + 1, index: at.index - cut };
            }
        }
        let entries = &mut self.chunks[at.chunk];
        if entries.len() == entries.capacity() {
            entries.reserve_exact(entries.len().max(1).min(Self::CHUNK_MAX - entries.len()));
        }
        entries.insert(at.index, (key, value));
        self.len += 1;
        &mut entries[at.index].1
    }

    pub(super) fn remove_at(&mut self, at: Position) -> (K, V) {
        let is_only_chunk = self.chunks.len() == 1;
        let entries = &mut self.chunks[at.chunk];
        let entry = entries.remove(at.index);
        self.len -= 1;
        if entries.is_empty() && !is_only_chunk {
            self.chunks.remove(at.chunk);
        } else if entries.capacity() > 2 * entries.len() + 4 {
            entries.shrink_to(entries.len() + entries.len() / 2 + 1);
        }
        entry
    }
}

impl<K: Ord, V> SortedMap<K, V> {
    /// The position of a key, or where it would be inserted.
    fn search<Q: Ord + ?Sized>(&self, key: &Q) -> Result<Position, Position>
    where
        K: Borrow<Q>,
    {
        let mut chunk = 0;
        let mut after = self.chunks.len();
        if after == 0 {
            return Err(START);
        }
        while after - chunk > 1 {
            let middle = chunk.midpoint(after);
            if self.chunks[middle][0].0.borrow() <= key { chunk = middle } else { after = middle }
        }
        let entries = &self.chunks[chunk][..];
        let mut index = 0;
        let mut after = entries.len();
        while index < after {
            let middle = index.midpoint(after);
            match entries[middle].0.borrow().cmp(key) {
                Ordering::Less => index = middle + 1,
                Ordering::Equal => return Ok(Position { chunk, index: middle }),
                Ordering::Greater => after = middle,
            }
        }
        Err(Position { chunk, index })
    }

    pub fn get_key_value<Q: Ord + ?Sized>(&self, key: &Q) -> Option<(&K, &V)>
    where
        K: Borrow<Q>,
    {
        let Ok(at) = self.search(key) else { return None };
        let (key, value) = &self.chunks[at.chunk][at.index];
        Some((key, value))
    }

    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        let Ok(at) = self.search(key) else { return None };
        Some(&self.chunks[at.chunk][at.index].1)
    }

    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        let Ok(at) = self.search(key) else { return None };
        Some(&mut self.chunks[at.chunk][at.index].1)
    }

    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.search(key).is_ok()
    }

    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.search(&key) {
            Ok(at) => Some(std::mem::replace(&mut self.chunks[at.chunk][at.index].1, value)),
            Err(at) => {
                self.insert_at(at, key, value);
                None
            }
        }
    }

    pub fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        match self.search(&key) {
            Ok(at) => Entry::Occupied(OccupiedEntry { map: self, at }),
            Err(at) => Entry::Vacant(VacantEntry { map: self, at, key }),
        }
    }

    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        Some(self.remove_entry(key)?.1)
    }

    pub fn remove_entry<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<(K, V)>
    where
        K: Borrow<Q>,
    {
        let Ok(at) = self.search(key) else { return None };
        Some(self.remove_at(at))
    }

    /// The entries with keys in a range; none if the range ends before it starts.
    pub fn range<Q: Ord + ?Sized, R: RangeBounds<Q>>(&self, range: R) -> Range<'_, K, V>
    where
        K: Borrow<Q>,
    {
        let from = match range.start_bound() {
            Bound::Included(key) => self.position_of(key, 0),
            Bound::Excluded(key) => self.position_of(key, 1),
            Bound::Unbounded => START,
        };
        let to = match range.end_bound() {
            Bound::Included(key) => self.position_of(key, 1),
            Bound::Excluded(key) => self.position_of(key, 0),
            Bound::Unbounded => self.end(),
        };
        let (front, middle, back): (&[_], &[_], &[_]) = if from >= to {
            (&[], &[], &[])
        } else if from.chunk == to.chunk {
            (&self.chunks[from.chunk][from.index..to.index], &[], &[])
        } else {
            let middle = &self.chunks[from.chunk + 1..to.chunk];
            (&self.chunks[from.chunk][from.index..], middle, &self.chunks[to.chunk][..to.index])
        };
        Range(Chunked { front: front.iter(), middle: middle.iter(), back: back.iter(), left: 0 })
    }

    /// The position `offset` entries after a key that is present; otherwise where it would be inserted.
    fn position_of<Q: Ord + ?Sized>(&self, key: &Q, offset: usize) -> Position
    where
        K: Borrow<Q>,
    {
        match self.search(key) {
            Ok(Position { chunk, index }) => Position { chunk, index: index + offset },
            Err(at) => at,
        }
    }

    /// Removes and returns the entries from `key` on.
    pub fn split_off<Q: Ord + ?Sized>(&mut self, key: &Q) -> Self
    where
        K: Borrow<Q>,
    {
        let at = self.position_of(key, 0);
        if at == START {
            return std::mem::take(self);
        }
        let mut chunks = self.chunks.split_off(at.chunk + usize::from(at.index > 0));
        if let Some(last) = self.chunks.get_mut(at.chunk)
            && at.index < last.len()
        {
            chunks.insert(0, last.split_off(at.index));
        }
        let len = chunks.iter().map(Vec::len).sum();
        self.len -= len;
        SortedMap { chunks, len }
    }

    pub fn append(&mut self, other: &mut Self) {
        self.extend(std::mem::take(other));
    }
}

impl<K, V> Default for SortedMap<K, V> {
    fn default() -> Self {
        SortedMap::new()
    }
}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for SortedMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self).finish()
    }
}

impl<K: PartialEq, V: PartialEq> PartialEq for SortedMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        let mut others = other.iter();
        self.len == other.len && self.iter().all(|entry| Some(entry) == others.next())
    }
}

impl<K: Eq, V: Eq> Eq for SortedMap<K, V> {}

impl<K: Ord, V: Ord> PartialOrd for SortedMap<K, V> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<K: Ord, V: Ord> Ord for SortedMap<K, V> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.iter().cmp(other)
    }
}

impl<K: Ord + Borrow<Q>, Q: Ord + ?Sized, V> Index<&Q> for SortedMap<K, V> {
    type Output = V;

    #[track_caller]
    fn index(&self, key: &Q) -> &V {
        let Some(value) = self.get(key) else { panic!("the map has no entry with this key") };
        value
    }
}

impl<K: Ord, V> Extend<(K, V)> for SortedMap<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            self.insert(key, value);
        }
    }
}

impl<'a, K: Ord + Copy, V: Copy> Extend<(&'a K, &'a V)> for SortedMap<K, V> {
    fn extend<I: IntoIterator<Item = (&'a K, &'a V)>>(&mut self, entries: I) {
        self.extend(entries.into_iter().map(|(key, value)| (*key, *value)));
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for SortedMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = SortedMap::new();
        map.extend(entries);
        map
    }
}

impl<K: Ord, V, const N: usize> From<[(K, V); N]> for SortedMap<K, V> {
    fn from(entries: [(K, V); N]) -> Self {
        SortedMap::from_iter(entries)
    }
}

impl<K, V> IntoIterator for SortedMap<K, V> {
    type Item = (K, V);
    type IntoIter = IntoIter<K, V>;

    fn into_iter(self) -> IntoIter<K, V> {
        Chunked::of(self.chunks.into_iter(), self.len)
    }
}

impl<'a, K, V> IntoIterator for &'a SortedMap<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = Iter<'a, K, V>;

    fn into_iter(self) -> Iter<'a, K, V> {
        self.iter()
    }
}

impl<'a, K, V> IntoIterator for &'a mut SortedMap<K, V> {
    type Item = (&'a K, &'a mut V);
    type IntoIter = IterMut<'a, K, V>;

    fn into_iter(self) -> IterMut<'a, K, V> {
        self.iter_mut()
    }
}
