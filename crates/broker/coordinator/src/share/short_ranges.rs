//! Short ranges of offsets as bits.
//!
//! Jobs with random times finish all over their log. When half of ten million are finished, they form 2.5 million
//! ranges with two offsets on average. These need 65 MB as pairs of offsets, and 5 MB here.

use std::collections::BTreeMap;

/// Number of offsets in a block.
const BLOCK_OFFSETS: i64 = u64::BITS as i64;

/// Ranges that neither overlap nor touch each other, so that each sequence of set bits is one range. A range is given
/// by its first and its last offset.
#[derive(Clone, Debug, Default)]
pub struct ShortRanges {
    /// The bits of each block that has a range, by the number of the block. The lowest bit is its first offset.
    blocks: BTreeMap<i64, u64>,
    len: usize,
}

impl ShortRanges {
    /// Whether a range can be kept here, because it is within one block.
    pub fn fits(first: i64, last: i64) -> bool {
        first / BLOCK_OFFSETS == last / BLOCK_OFFSETS
    }

    /// Number of ranges.
    pub fn len(&self) -> usize {
        self.len
    }

    /// The range that contains `offset`, and all later ones.
    pub fn iter_from(&self, offset: i64) -> impl Iterator<Item = (i64, i64)> {
        let blocks = self.blocks.range(offset / BLOCK_OFFSETS..);
        blocks
            .flat_map(|(number, bits)| ranges_of(*number, *bits))
            .skip_while(move |(_, last)| *last < offset)
    }

    /// Adds a range that [fits](ShortRanges::fits).
    pub fn insert(&mut self, first: i64, last: i64) {
        let new = bits_of(first, last);
        let bits = self.blocks.entry(first / BLOCK_OFFSETS).or_default();
        let with_neighbours = new << 1 | new | new >> 1;
        assert!(*bits & with_neighbours == 0, "the range from {first} to {last} touches another one");
        *bits |= new;
        self.len += 1;
    }

    /// Removes a range that was inserted.
    pub fn remove(&mut self, first: i64, last: i64) {
        let number = first / BLOCK_OFFSETS;
        let bits = self.blocks.entry(number).or_default();
        *bits &= !bits_of(first, last);
        if *bits == 0 {
            self.blocks.remove(&number);
        }
        self.len -= 1;
    }
}

/// The bits of a range in its block.
fn bits_of(first: i64, last: i64) -> u64 {
    let size = last - first + 1;
    (u64::MAX >> (BLOCK_OFFSETS - size)) << (first % BLOCK_OFFSETS)
}

/// The ranges of one block, in ascending order.
fn ranges_of(number: i64, mut bits: u64) -> impl Iterator<Item = (i64, i64)> {
    std::iter::from_fn(move || {
        if bits == 0 {
            return None;
        }
        let position = bits.trailing_zeros();
        let size = (bits >> position).trailing_ones();
        let first = number * BLOCK_OFFSETS + i64::from(position);
        let last = first + i64::from(size - 1);
        bits &= !bits_of(first, last);
        Some((first, last))
    })
}
