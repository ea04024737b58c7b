//! Limits the memory for large bodies of all connections of a listener.

use std::cell::Cell;

/// Smaller bodies are not counted, so that large ones cannot keep them out. The number of connections bounds them.
const SMALL_BYTES: usize = 16 << 10;

pub const NO_MEMORY: &str = "too many large requests and responses at once: try again";

pub struct Memory {
    used: Cell<usize>,
    bytes_max: usize,
}

/// The part of one connection, until it is dropped.
pub struct Share<'a> {
    memory: &'a Memory,
    bytes: Cell<usize>,
}

impl Memory {
    pub fn new(bytes_max: usize) -> Memory {
        Memory { used: Cell::new(0), bytes_max }
    }

    pub fn share(&self) -> Share<'_> {
        Share { memory: self, bytes: Cell::new(0) }
    }
}

impl Share<'_> {
    /// Whether the share now has this size. A single body may exceed the limit: it would never fit otherwise.
    pub fn resize(&self, bytes: usize) -> bool {
        let bytes = if bytes > SMALL_BYTES { bytes } else { 0 };
        let others = self.memory.used.get() - self.bytes.get();
        let fits = bytes == 0 || others == 0 || others + bytes <= self.memory.bytes_max;
        if fits {
            self.memory.used.set(others + bytes);
            self.bytes.set(bytes);
        }
        fits
    }
}

impl Drop for Share<'_> {
    fn drop(&mut self) {
        self.resize(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_bodies_share_the_limit_and_small_ones_always_fit() {
        let memory = Memory::new(100_000);
        let (first, second) = (memory.share(), memory.share());
        assert!(first.resize(200_000) && second.resize(SMALL_BYTES) && !second.resize(SMALL_BYTES + 1));
        assert!(first.resize(60_000) && second.resize(40_000) && !second.resize(40_001));
        drop((first, second));
        assert_eq!(memory.used.get(), 0);
    }
}
