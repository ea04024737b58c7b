//! Fills the B-trees of the standard library, where an API has them, without compiling a sort.

/// A replacement for `collect()` into a `BTreeMap` or `BTreeSet`, which compiles a sort of about 7 KB for each use.
pub trait CollectByInserting: Iterator + Sized {
    fn collect_by_inserting<C: Default + Extend<Self::Item>>(self) -> C {
        let mut collection = C::default();
        collection.extend(self);
        collection
    }
}

impl<I: Iterator> CollectByInserting for I {}
