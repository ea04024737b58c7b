//! Short ways to open, write and read.

use std::ops::Bound::Unbounded;
use std::path::Path;

use klamm_streams_state::{State, StateOptions};
use klamm_streams_task::storage::{Batch, Checkpoint, Direction, KeyRange, Storage, View};

pub type Entries = Vec<(Vec<u8>, Vec<u8>)>;

/// With the smallest limit, so that a few writes reach the tables.
pub fn options(directory: &Path) -> StateOptions {
    StateOptions { directory: directory.to_owned(), memory_bytes: 1 << 20 }
}

pub fn open(directory: &Path) -> State {
    State::open(&options(directory)).unwrap()
}

pub fn at(position: i64) -> Checkpoint {
    Checkpoint { position, ..Checkpoint::default() }
}

pub fn batch(key: &[u8], value: &[u8]) -> Batch {
    let mut batch = Batch::default();
    batch.put(key, &[value]);
    batch
}

pub fn put(storage: &dyn Storage, key: &[u8], value: &[u8], position: i64) {
    storage.write(&batch(key, value), &at(position)).unwrap();
}

pub fn scan(view: &dyn View, range: KeyRange<'_>, direction: Direction, limit: usize) -> Entries {
    let mut entries = Vec::new();
    let mut visit = |key: &[u8], value: &[u8]| {
        entries.push((key.to_vec(), value.to_vec()));
        entries.len() < limit
    };
    view.scan(range, direction, &mut visit).unwrap();
    entries
}

pub fn all(view: &dyn View) -> Entries {
    scan(view, (Unbounded, Unbounded), Direction::Ascending, usize::MAX)
}

#[track_caller]
pub fn assert_empty(view: &dyn View) {
    assert_eq!((all(view), view.checkpoint().unwrap()), (Vec::new(), None));
}
