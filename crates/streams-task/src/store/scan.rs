//! Reads a range of a store: the buffer merged with the storage.

use std::any::Any;
use std::rc::Rc;

use bytes::Bytes;

use super::{Entry, Store, stored};
use crate::fault::Fault;
use crate::storage::{Direction, KeyRange, is_empty};

#[derive(Clone, Copy, Debug)]
pub struct Scan<'a> {
    pub range: KeyRange<'a>,
    pub direction: Direction,
    /// Maximum number of results.
    pub limit: usize,
    /// Also returns expired entries. Those that have expired since the last commit are certain to be there.
    pub with_expired: bool,
}

impl Scan<'_> {
    /// All entries of the range that have not expired, in ascending order.
    pub fn of(range: KeyRange<'_>) -> Scan<'_> {
        Scan { range, direction: Direction::Ascending, limit: usize::MAX, with_expired: false }
    }
}

/// A copy of an entry.
pub struct Found {
    pub key: Rc<[u8]>,
    pub value: Box<dyn Any>,
    pub timestamp_ms: i64,
}

impl Store {
    pub fn scan(&self, scan: Scan<'_>) -> Result<Vec<Found>, Fault> {
        if is_empty(scan.range) || scan.limit == 0 {
            return Ok(Vec::new());
        }
        let is_wanted = |key: &[u8]| scan.with_expired || !self.is_expired(key);
        let mut committed: Vec<(Rc<[u8]>, Bytes)> = Vec::new();
        let scanned = self.storage.scan(scan.range, scan.direction, &mut |key, value| {
            if is_wanted(key) && !self.places.contains_key(key) {
                committed.push((key.into(), Bytes::copy_from_slice(value)));
            }
            committed.len() < scan.limit
        });
        scanned.map_err(|cause| Fault::of_store(&self.plan().name, cause))?;

        let mut places = self.places.range::<[u8], _>(scan.range);
        let is_ascending = scan.direction == Direction::Ascending;
        let places = std::iter::from_fn(|| if is_ascending { places.next() } else { places.next_back() });
        let entries = places.map(|(_, &index)| &self.entries[index]).filter(|entry| is_wanted(&entry.key));
        let mut buffered = entries.filter_map(|entry| Some((entry, entry.value.as_deref()?))).peekable();
        let (mut committed, mut found) = (committed.into_iter().peekable(), Vec::new());
        while found.len() < scan.limit {
            let mut comes_first =
                |entry: &Entry| committed.peek().is_none_or(|(key, _)| (entry.key < *key) == is_ascending);
            if let Some((entry, value)) = buffered.next_if(|(entry, _)| comes_first(entry)) {
                let value = if value.is::<()>() { Box::new(()) } else { self.plan().values.duplicate(value) };
                found.push(Found { key: entry.key.clone(), value, timestamp_ms: entry.timestamp_ms });
            } else if let Some((key, bytes)) = committed.next() {
                let (value, timestamp_ms) = stored::decode(&self.application, self.id, &key, &bytes)?;
                found.push(Found { key, value, timestamp_ms });
            } else {
                break;
            }
        }
        Ok(found)
    }
}
