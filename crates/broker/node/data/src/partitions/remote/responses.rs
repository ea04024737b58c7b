//! The memory of remote records in responses that are not sent yet. It has its own limit, so that consumers that read
//! slowly can delay only other readers of remote records.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use klamm_log::FileSlice;

/// Number of responses that fit into the limit.
const RESPONSES_MIN: usize = 8;

#[derive(Debug, Default)]
pub struct ResponseMemory {
    used: AtomicUsize,
    limit: AtomicUsize,
}

/// Memory that counts as used until this is dropped.
struct Lease {
    memory: Arc<ResponseMemory>,
    bytes: usize,
}

impl ResponseMemory {
    pub fn set_limit(&self, bytes: usize) {
        self.limit.store(bytes, Ordering::Relaxed);
    }

    /// Whether reads must wait until responses have been sent.
    pub fn is_full(&self) -> bool {
        self.used.load(Ordering::Relaxed) >= self.limit.load(Ordering::Relaxed)
    }

    /// Maximum bytes of remote records in one response, unless its first batch is larger.
    pub fn response_bytes_max(&self) -> u32 {
        u32::try_from(self.limit.load(Ordering::Relaxed) / RESPONSES_MIN).unwrap_or(u32::MAX)
    }

    /// The pieces as a slice, which counts against the limit while it exists. A piece of less than a quarter
    /// of a block is copied, because it would keep the whole block in memory.
    pub fn hold(self: &Arc<Self>, mut pieces: Vec<Bytes>, block_bytes: u32) -> FileSlice {
        let mut bytes = 0;
        for piece in &mut pieces {
            let is_small = piece.len() < block_bytes as usize / 4;
            if is_small {
                bytes += piece.len();
                *piece = Bytes::copy_from_slice(piece);
            } else {
                bytes += piece.len().next_multiple_of(block_bytes as usize);
            }
        }
        self.used.fetch_add(bytes, Ordering::Relaxed);
        pieces.push(Bytes::from_owner(Lease { memory: self.clone(), bytes }));
        FileSlice::of_memory(pieces)
    }
}

/// A lease is added to a slice as an empty piece, so it is dropped together with the other pieces.
impl AsRef<[u8]> for Lease {
    fn as_ref(&self) -> &[u8] {
        &[]
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        self.memory.used.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slice_counts_the_blocks_that_it_keeps_until_it_is_dropped() {
        let (memory, block) = (Arc::new(ResponseMemory::default()), Bytes::from(vec![7; 4096]));
        memory.set_limit(block.len());
        let small = memory.hold(vec![block.slice(..10)], 4096);
        assert!(block.is_unique() && !memory.is_full());
        let large = memory.hold(vec![block.slice(..1024)], 4096);
        assert!(memory.is_full());
        assert_eq!((small.to_vec().unwrap(), large.len as usize), (vec![7; 10], 1024));
        drop((small, large));
        assert_eq!(memory.used.load(Ordering::Relaxed), 0);
    }
}
