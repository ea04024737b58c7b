//! Limits the processor time and the memory of the handshakes on one thread.

use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::sync::Mutex;

use crate::handshake_fault::HandshakeFault;

/// Maximum number of bytes that the other side may send in one handshake.
const BYTES_MAX: usize = 64 * 1024;

/// Number of bytes that every handshake may receive: a greeting and a usual chain of certificates.
const FREE_BYTES: usize = 8 * 1024;

/// Maximum number of further bytes of all unfinished handshakes of a queue.
const SHARED_BYTES_MAX: usize = 8 * 1024 * 1024;

/// A step of a handshake computes for up to milliseconds. The handshakes of a queue take one step at a time, and all other
/// tasks of the thread run between two steps, so that a flood of new clients does not stall the connected ones.
#[derive(Debug, Default)]
pub struct HandshakeQueue {
    turn: Mutex<()>,
    shared_bytes: AtomicUsize,
}

/// The share of one handshake.
pub(super) struct Share<'a> {
    queue: Option<&'a HandshakeQueue>,
    pub received: usize,
}

impl<'a> Share<'a> {
    pub fn new(queue: Option<&'a HandshakeQueue>) -> Share<'a> {
        Share { queue, received: 0 }
    }

    /// Counts bytes that have arrived, and waits until they may be processed.
    pub async fn admit(&mut self, bytes: usize) -> Result<(), HandshakeFault> {
        let before = self.shared_bytes();
        self.received += bytes;
        let added = self.shared_bytes() - before;
        let all =
            self.queue.map_or(0, |queue| queue.shared_bytes.fetch_add(added, Ordering::Relaxed) + added);
        if self.received > BYTES_MAX || (added > 0 && all > SHARED_BYTES_MAX) {
            return Err(HandshakeFault::TooLarge);
        }
        if let Some(queue) = self.queue {
            let _turn = queue.turn.lock().await;
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    fn shared_bytes(&self) -> usize {
        self.received.saturating_sub(FREE_BYTES)
    }
}

impl Drop for Share<'_> {
    fn drop(&mut self) {
        if let Some(queue) = self.queue {
            queue.shared_bytes.fetch_sub(self.shared_bytes(), Ordering::Relaxed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn large_handshakes_share_a_limit_that_usual_ones_ignore() {
        let queue = HandshakeQueue::default();
        let mut large = Vec::new();
        for _ in 0..SHARED_BYTES_MAX / FREE_BYTES {
            let mut share = Share::new(Some(&queue));
            share.admit(2 * FREE_BYTES).await.expect("room");
            large.push(share);
        }
        assert!(Share::new(Some(&queue)).admit(FREE_BYTES + 1).await.is_err());
        assert!(Share::new(Some(&queue)).admit(FREE_BYTES).await.is_ok());
        large.clear();
        let mut share = Share::new(Some(&queue));
        assert!(share.admit(BYTES_MAX).await.is_ok() && share.admit(1).await.is_err());
    }
}
