//! Iterators over the chunks of a map. `Iterator::flatten` would compile several times as much code for each type.

use std::{slice, vec};

/// The items of `front`, of each chunk in `middle`, and of `back`.
#[derive(Clone)]
pub struct Chunked<Chunks, Items> {
    pub(super) front: Items,
    pub(super) middle: Chunks,
    pub(super) back: Items,
    /// Number of remaining items; 0 in ranges, where it is unknown.
    pub(super) left: usize,
}

impl<Chunks, Items: Default> Chunked<Chunks, Items> {
    pub(super) fn of(chunks: Chunks, len: usize) -> Self {
        Chunked { front: Items::default(), middle: chunks, back: Items::default(), left: len }
    }
}

impl<Chunks, Items> Iterator for Chunked<Chunks, Items>
where
    Chunks: Iterator<Item: IntoIterator<IntoIter = Items>>,
    Items: Iterator,
{
    type Item = Items::Item;

    fn next(&mut self) -> Option<Items::Item> {
        self.left = self.left.saturating_sub(1);
        loop {
            if let item @ Some(_) = self.front.next() {
                return item;
            }
            let Some(chunk) = self.middle.next() else { return self.back.next() };
            self.front = chunk.into_iter();
        }
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.left, None)
    }
}

impl<Chunks, Items> DoubleEndedIterator for Chunked<Chunks, Items>
where
    Chunks: DoubleEndedIterator<Item: IntoIterator<IntoIter = Items>>,
    Items: DoubleEndedIterator,
{
    fn next_back(&mut self) -> Option<Items::Item> {
        self.left = self.left.saturating_sub(1);
        loop {
            if let item @ Some(_) = self.back.next_back() {
                return item;
            }
            let Some(chunk) = self.middle.next_back() else { return self.front.next_back() };
            self.back = chunk.into_iter();
        }
    }
}

pub type IntoIter<K, V> = Chunked<vec::IntoIter<Vec<(K, V)>>, vec::IntoIter<(K, V)>>;
type Borrowed<'a, T> = Chunked<slice::Iter<'a, Vec<T>>, slice::Iter<'a, T>>;
type BorrowedMut<'a, T> = Chunked<slice::IterMut<'a, Vec<T>>, slice::IterMut<'a, T>>;

pub struct Iter<'a, K, V>(pub(super) Borrowed<'a, (K, V)>);
pub struct IterMut<'a, K, V>(pub(super) BorrowedMut<'a, (K, V)>);
pub struct SetIter<'a, T>(pub(super) Borrowed<'a, (T, ())>);
pub struct Range<'a, K, V>(pub(super) Borrowed<'a, (K, V)>);
pub struct SetRange<'a, T>(pub(super) Borrowed<'a, (T, ())>);
pub struct SetIntoIter<T>(pub(super) IntoIter<T, ()>);

/// Implements the iterator traits of a wrapper that converts each entry. With `size_hint`, it knows its length.
macro_rules! converting {
    ($name:ident<$($parameter:tt),*>, $item:ty, |$entry:pat_param| $converted:expr $(, $size_hint:ident)?) => {
        impl<$($parameter),*> Iterator for $name<$($parameter),*> {
            type Item = $item;

            fn next(&mut self) -> Option<$item> {
                let $entry = self.0.next()?;
                Some($converted)
            }

            $(fn $size_hint(&self) -> (usize, Option<usize>) {
                (self.0.left, Some(self.0.left))
            })?
        }

        impl<$($parameter),*> DoubleEndedIterator for $name<$($parameter),*> {
            fn next_back(&mut self) -> Option<$item> {
                let $entry = self.0.next_back()?;
                Some($converted)
            }
        }
    };
}

converting!(Iter<'a, K, V>, (&'a K, &'a V), |(key, value)| (key, value), size_hint);
converting!(IterMut<'a, K, V>, (&'a K, &'a mut V), |(key, value)| (key, value), size_hint);
converting!(SetIter<'a, T>, &'a T, |(item, ())| item, size_hint);
converting!(SetIntoIter<T>, T, |(item, ())| item, size_hint);
converting!(Range<'a, K, V>, (&'a K, &'a V), |(key, value)| (key, value));
converting!(SetRange<'a, T>, &'a T, |(item, ())| item);

impl<K, V> ExactSizeIterator for Iter<'_, K, V> {}
impl<T> ExactSizeIterator for SetIter<'_, T> {}

impl<K, V> Clone for Iter<'_, K, V> {
    fn clone(&self) -> Self {
        Iter(self.0.clone())
    }
}

impl<T> Clone for SetIter<'_, T> {
    fn clone(&self) -> Self {
        SetIter(self.0.clone())
    }
}

impl<K, V> Clone for Range<'_, K, V> {
    fn clone(&self) -> Self {
        Range(self.0.clone())
    }
}
