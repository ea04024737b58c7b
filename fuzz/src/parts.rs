//! Several parsers in one target, because each program costs time for linking. The first byte of an input selects one.

use crate::allocation::bounded;
use crate::input::Input;

/// `Some` if the parser has accepted the input. The tests notice by it when seeds no longer reach their parser.
pub type Accepted = Option<()>;

/// One parser, or a few that read the same input.
#[derive(Clone, Copy)]
pub struct Part {
    pub name: &'static str,
    pub run: fn(Input<'_>) -> Accepted,
    /// Inputs without the byte that selects the part.
    pub seeds: fn() -> Vec<Vec<u8>>,
    /// Maximum memory for an empty input.
    memory_base: usize,
}

/// Maximum memory for each byte of an input. A few bytes of JSON become a node of a map, and a check has several copies.
const MEMORY_PER_BYTE: usize = 1024;

impl Part {
    pub const fn new(
        name: &'static str,
        run: fn(Input<'_>) -> Accepted,
        seeds: fn() -> Vec<Vec<u8>>,
    ) -> Part {
        Part { name, run, seeds, memory_base: 1 << 20 }
    }

    /// For parsers whose results may be much larger than their input, such as regular expressions.
    pub const fn with_memory_mib(self, mebibytes: usize) -> Part {
        Part { memory_base: mebibytes << 20, ..self }
    }

    /// Runs the part within its limit of memory.
    pub fn check(&self, bytes: &[u8]) -> Accepted {
        bounded(self.memory_base + MEMORY_PER_BYTE * bytes.len(), || (self.run)(Input::new(bytes)))
    }
}

pub fn run(parts: &[Part], input: &[u8]) {
    let mut input = Input::new(input);
    let part = input.pick(parts);
    part.check(input.rest());
}

pub fn seeds(parts: &[Part]) -> Vec<Vec<u8>> {
    let mut seeds = Vec::new();
    for (selector, part) in (0..=u8::MAX).zip(parts) {
        seeds.extend((part.seeds)().iter().map(|seed| [&[selector], &seed[..]].concat()));
    }
    seeds
}
