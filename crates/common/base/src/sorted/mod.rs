//! A sorted map and set with the interface and the order of `BTreeMap` and `BTreeSet`, and a fraction of their code.
//!
//! The standard library compiles about 150 functions for each type of map, and a sort for each `collect()` into one. That
//! was a third of the broker's machine code (ADR 0012). Here the entries are in sorted vectors of limited length: a lookup is
//! two binary searches, and a change moves a few kilobytes at most. When a vector is split or becomes empty, the list of
//! vectors moves too, which matters only for a map that has had ten million entries.
//!
//! Unlike in the standard library, `collect()` keeps the first of equal keys, and `last()`, `min()` and `max()` of an iterator
//! visit every entry: use `next_back()` and `next()`.
//!
//! - `map`, `set`: the collections; `entry`: a place in a map; `iter`: their iterators
//! - `collect`: for code that must use the types of the standard library

mod collect;
mod entry;
mod iter;
mod map;
mod set;
#[cfg(test)]
mod tests;

pub use collect::CollectByInserting;
pub use entry::{Entry, OccupiedEntry, VacantEntry};
pub use iter::{IntoIter, Iter, IterMut, Range, SetIntoIter, SetIter, SetRange};
pub use map::SortedMap;
pub use set::SortedSet;
